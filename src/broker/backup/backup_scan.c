/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_scan.c -- see backup_scan.h.
 */
#include "broker/backup/backup_scan.h"

#include "base/memory.h"
#include "broker/ownership/archive_owner.h"
#include "broker/state/broker_shard.h"

#include <stdio.h>

/* A bucket that protects its objects would else get a request for each one in every sweep. */
#define REFUSED_DELETIONS_MAX 100

static void submit(struct backup_scan *scan, struct scan_request *slot, const char *key,
                   struct io_store_request request)
{
    *slot = (struct scan_request){request, scan};
    snprintf(slot->request.key, sizeof slot->request.key, "%s", key);
    scan->running_count++;
    io_store_submit(scan->shard->store, &slot->request);
}

static struct backup_scan *ended(struct io_store_request *request)
{
    struct backup_scan *scan = container_of(request, struct scan_request, request)->scan;
    scan->running_count--;
    scan->failures_in_a_row = request->result == IO_STORE_OK ? 0 : scan->failures_in_a_row + 1;
    return scan;
}

static void note_error(char error[IO_STORE_ERROR_SIZE], const struct io_store_request *request)
{
    if (request->result != IO_STORE_OK) {
        snprintf(error, IO_STORE_ERROR_SIZE, "%s",
                 request->error[0] != '\0' ? request->error
                                           : "a request to the archive has failed");
    }
}

static void finish_if_idle(struct backup_scan *scan)
{
    if (scan->running_count == 0) {
        scan->done(scan);
    }
}

/* ---- Outages ---- */

static void repeat(struct io_timer *timer)
{
    struct backup_scan *scan = container_of(timer, struct backup_scan, pause);
    scan->is_paused = false;
    scan->running_count++;
    io_store_submit(scan->shard->store, &scan->requests[0].request);
}

/* Returns true when the task's only request has failed, and is sent again after a pause. */
static bool repeats_later(struct backup_scan *scan)
{
    struct io_store_request *request = &scan->requests[0].request;
    if (request->result != IO_STORE_RETRIABLE || !scan->is_patient || scan->shard->is_closing ||
        !backup_outage_allows_retry(&scan->outage, scan->shard)) {
        scan->outage = (struct backup_outage){0};
        return false;
    }
    buf_release(request->body);
    request->body = NULL;
    scan->is_paused = true;
    io_timer_init(&scan->pause, repeat);
    io_timer_start(scan->shard->loop, &scan->pause, scan->outage.retry_ns);
    return true;
}

bool backup_scan_cancel(struct backup_scan *scan)
{
    if (!scan->is_paused) {
        return false;
    }
    scan->is_paused = false;
    io_timer_stop(scan->shard->loop, &scan->pause);
    memory_free(scan->page);
    scan->page = NULL;
    return true;
}

/* ---- Filling a catalog ---- */

static void manifest_read(struct io_store_request *request);
static void page_listed(struct io_store_request *request);

static void list_next(struct backup_scan *scan)
{
    char folder[ARCHIVE_KEY_BYTES];
    submit(scan, scan->requests,
           archive_area_prefix(folder, &scan->cluster_id, ARCHIVE_AREA_BACKUP),
           (struct io_store_request){.operation = IO_STORE_LIST,
                                     .cursor = scan->page != NULL ? scan->page->cursor : NULL,
                                     .done = page_listed});
}

static void read_next(struct backup_scan *scan)
{
    bool wants_more = scan->depth == BACKUP_SCAN_ALL ||
                      (scan->depth == BACKUP_SCAN_NEWEST && catalog_newest(scan->catalog) == NULL);
    const char *key =
        scan->error[0] == '\0' && wants_more ? catalog_unread_key(scan->catalog) : NULL;
    if (key != NULL) {
        submit(scan, scan->requests, key,
               (struct io_store_request){.operation = IO_STORE_GET,
                                         .length_bytes = MANIFEST_BYTES_MAX,
                                         .done = manifest_read});
    }
    finish_if_idle(scan);
}

static void fill_on(struct io_work *work)
{
    struct backup_scan *scan = container_of(work, struct backup_scan, work);
    if (scan->page != NULL && scan->page->cursor[0] != '\0') {
        list_next(scan);
    } else {
        memory_free(scan->page);
        scan->page = NULL;
        read_next(scan);
    }
}

static void take_off_loop(struct backup_scan *scan, void (*take)(struct io_work *work))
{
    scan->work = (struct io_work){.run = take, .done = fill_on};
    list_node_init(&scan->work.node);
    io_long_work_submit(scan->shard->loop, &scan->work);
}

static void take_manifest(struct io_work *work)
{
    struct backup_scan *scan = container_of(work, struct backup_scan, work);
    const struct io_store_request *request = &scan->requests[0].request;
    catalog_take_manifest(scan->catalog, request->result == IO_STORE_OK ? request->body : NULL);
    buf_release(request->body);
}

/* A passing failure on the way to the newest manifest fails the task, because all would else be
 * uploaded again.  A sweep takes only the second failure in a row for an outage. */
static void manifest_read(struct io_store_request *request)
{
    struct backup_scan *scan = ended(request);
    if (repeats_later(scan)) {
        return;
    }
    bool is_outage = request->result == IO_STORE_RETRIABLE &&
                     (scan->depth == BACKUP_SCAN_NEWEST || scan->failures_in_a_row > 1);
    note_error(is_outage || request->result == IO_STORE_CANCELLED ? scan->error : scan->read_error,
               request);
    take_off_loop(scan, take_manifest);
}

static void take_page(struct io_work *work)
{
    struct backup_scan *scan = container_of(work, struct backup_scan, work);
    for (uint32_t i = 0; scan->page != NULL && i < scan->page->count; i++) {
        const struct io_store_entry *entry = &scan->page->entries[i];
        int64_t age_ms = entry->modified_ms > 0 ? scan->began_ms - entry->modified_ms : 0;
        catalog_add_key(scan->catalog, entry->key, entry->size_bytes, age_ms);
    }
}

static void page_listed(struct io_store_request *request)
{
    struct backup_scan *scan = ended(request);
    if (!repeats_later(scan)) {
        note_error(scan->error, request);
        memory_free(scan->page);
        scan->page = request->result == IO_STORE_OK ? request->page : NULL;
        take_off_loop(scan, take_page);
    }
}

void backup_scan_fill(struct backup_scan *scan, struct catalog *empty, enum backup_scan_depth depth)
{
    scan->error[0] = scan->read_error[0] = '\0';
    scan->catalog = empty;
    scan->depth = depth;
    scan->began_ms = io_wall_ms(scan->shard->loop);
    list_next(scan);
}

/* ---- Changes ---- */

static void deleted(struct io_store_request *request);

static void delete_next(struct backup_scan *scan, struct scan_request *slot)
{
    if (archive_ownership_is_lost(archive_ownership(scan->shard))) {
        snprintf(scan->error, sizeof scan->error, "this cluster no longer owns the archive");
    }
    bool goes_on = scan->error[0] == '\0' && scan->failures_in_a_row < REFUSED_DELETIONS_MAX;
    const char *key = goes_on ? catalog_next_garbage(scan->catalog) : NULL;
    if (key != NULL) {
        submit(scan, slot, key,
               (struct io_store_request){.operation = IO_STORE_DELETE, .done = deleted});
    }
}

static void deleted(struct io_store_request *request)
{
    struct backup_scan *scan = ended(request);
    note_error(request->result == IO_STORE_REFUSED ? scan->delete_error : scan->error, request);
    delete_next(scan, container_of(request, struct scan_request, request));
    finish_if_idle(scan);
}

void backup_scan_delete_garbage(struct backup_scan *scan, struct catalog *catalog)
{
    scan->error[0] = '\0';
    scan->catalog = catalog;
    scan->failures_in_a_row = 0;
    for (size_t i = 0; i < BACKUP_SCAN_REQUESTS_MAX; i++) {
        delete_next(scan, &scan->requests[i]);
    }
    finish_if_idle(scan);
}

static void written(struct io_store_request *request)
{
    struct backup_scan *scan = ended(request);
    if (!repeats_later(scan)) {
        note_error(scan->error, request);
        scan->done(scan);
    }
}

void backup_scan_write(struct backup_scan *scan, enum manifest_kind kind, const char *name,
                       struct buf *manifest)
{
    char key[ARCHIVE_KEY_BYTES];
    scan->error[0] = '\0';
    scan->content = (struct buf_slice){manifest, manifest->data, manifest->length_bytes};
    submit(scan, scan->requests, manifest_key(key, &scan->cluster_id, kind, name),
           (struct io_store_request){.operation = IO_STORE_PUT,
                                     .slices = &scan->content,
                                     .slice_count = 1,
                                     .done = written});
}

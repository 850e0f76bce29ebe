/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_scan.c -- see backup_scan.h.
 */
#include "broker/backup/backup_scan.h"

#include "base/memory.h"
#include "broker/state/broker_shard.h"

#include <stdio.h>

static void submit(struct backup_scan *scan, struct scan_request *slot, const char *key,
                   struct io_store_request request)
{
    *slot = (struct scan_request){request, scan};
    snprintf(slot->request.key, sizeof slot->request.key, "%s", key);
    scan->running_count++;
    io_store_submit(scan->shard->store, &slot->request);
}

/* Notes the result of a request that has ended. */
static struct backup_scan *ended(struct io_store_request *request)
{
    struct backup_scan *scan = container_of(request, struct scan_request, request)->scan;
    scan->running_count--;
    if (request->result != IO_STORE_OK) {
        snprintf(scan->error, sizeof scan->error, "%s",
                 request->error[0] != '\0' ? request->error
                                           : "a request to the archive has failed");
    }
    return scan;
}

static void finish_if_idle(struct backup_scan *scan)
{
    if (scan->running_count == 0) {
        scan->done(scan);
    }
}

/* ---- Filling a catalog ---- */

static void manifest_read(struct io_store_request *request);
static void page_listed(struct io_store_request *request);

static void read_next(struct backup_scan *scan)
{
    const char *key = scan->error[0] == '\0' ? catalog_unread_key(scan->catalog) : NULL;
    if (key != NULL) {
        submit(scan, scan->requests, key,
               (struct io_store_request){.operation = IO_STORE_GET,
                                         .length_bytes = MANIFEST_BYTES_MAX,
                                         .done = manifest_read});
    }
    finish_if_idle(scan);
}

static void manifest_read(struct io_store_request *request)
{
    struct backup_scan *scan = ended(request);
    if (request->result == IO_STORE_OK) {
        catalog_take_manifest(scan->catalog, request->body, scan->shard->metadata);
    }
    buf_release(request->body);
    read_next(scan);
}

static void list_next(struct backup_scan *scan)
{
    char folder[ARCHIVE_KEY_BYTES];
    submit(scan, scan->requests,
           archive_area_prefix(folder, &scan->cluster_id, ARCHIVE_AREA_BACKUP),
           (struct io_store_request){.operation = IO_STORE_LIST,
                                     .cursor = scan->page != NULL ? scan->page->cursor : NULL,
                                     .done = page_listed});
}

static void page_listed(struct io_store_request *request)
{
    struct backup_scan *scan = ended(request);
    struct io_store_page *page = request->result == IO_STORE_OK ? request->page : NULL;
    memory_free(scan->page);
    scan->page = page;
    for (uint32_t i = 0; page != NULL && i < page->count; i++) {
        const struct io_store_entry *entry = &page->entries[i];
        int64_t age_ms =
            entry->modified_ms > 0 ? io_wall_ms(scan->shard->loop) - entry->modified_ms : 0;
        catalog_add_key(scan->catalog, entry->key, entry->size_bytes, age_ms);
    }
    if (page != NULL && page->cursor[0] != '\0') {
        list_next(scan);
    } else {
        memory_free(page);
        scan->page = NULL;
        read_next(scan);
    }
}

void backup_scan_fill(struct backup_scan *scan, struct catalog *empty)
{
    scan->error[0] = '\0';
    scan->catalog = empty;
    list_next(scan);
}

/* ---- Changes ---- */

static void deleted(struct io_store_request *request);

static void delete_next(struct backup_scan *scan, struct scan_request *slot)
{
    const char *key = scan->error[0] == '\0' ? catalog_next_garbage(scan->catalog) : NULL;
    if (key != NULL) {
        submit(scan, slot, key,
               (struct io_store_request){.operation = IO_STORE_DELETE, .done = deleted});
    }
}

static void deleted(struct io_store_request *request)
{
    struct backup_scan *scan = ended(request);
    delete_next(scan, container_of(request, struct scan_request, request));
    finish_if_idle(scan);
}

void backup_scan_delete_garbage(struct backup_scan *scan, struct catalog *catalog)
{
    scan->error[0] = '\0';
    scan->catalog = catalog;
    for (size_t i = 0; i < BACKUP_SCAN_REQUESTS_MAX; i++) {
        delete_next(scan, &scan->requests[i]);
    }
    finish_if_idle(scan);
}

static void written(struct io_store_request *request)
{
    finish_if_idle(ended(request));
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

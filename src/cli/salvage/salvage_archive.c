/* SPDX-License-Identifier: Apache-2.0
 *
 * salvage_archive.c -- prints the records that a tiered partition has in the archive, one object at
 * a time.  The archive goes before the segments, because they may be damaged where it is whole.
 *
 * The objects below from_offset are read too.  A transaction that commits from there on may begin
 * in any of them, and a trailer lists only aborted ones.
 */
#include "cli/salvage/salvage.h"

#include "base/array.h"
#include "cli/client/archive_options.h"
#include "wire/marker.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* ---- Transactions that begin below from_offset ---- */

static void note_early(struct salvage *salvage, const struct wire_batch *head)
{
    uint64_t key = (uint64_t)head->producer_id + 1;
    struct early_batch *newest = map_take(&salvage->newest_early, key);
    struct wire_marker marker;
    if (wire_marker_read(&marker, head)) {
        while (newest != NULL) {
            struct early_batch *ended = newest;
            newest = ended->previous;
            list_remove(&ended->node);
            memory_free(ended);
        }
        return;
    }
    struct early_batch *batch = memory_allocate(sizeof *batch + head->total_bytes);
    *batch = (struct early_batch){.previous = newest, .head = *head};
    batch->head.data = memcpy(batch->data, head->data, head->total_bytes);
    list_append(&salvage->early_batches, &batch->node);
    map_put(&salvage->newest_early, key, batch);
}

void salvage_drop_early_batches(struct salvage *salvage)
{
    struct list_node *node;
    while ((node = list_take_first(&salvage->early_batches)) != NULL) {
        memory_free(container_of(node, struct early_batch, node));
    }
    map_free(&salvage->newest_early);
}

/* Only decided transactions are archived, so those that are left at from_offset commit later. */
static void print_early(struct salvage *salvage)
{
    list_for_each(&salvage->early_batches, node)
    {
        salvage_print_batch(salvage, &container_of(node, struct early_batch, node)->head,
                            salvage->first_offset);
    }
    salvage_drop_early_batches(salvage);
}

/* ---- One object ---- */

/* Orders the aborted transactions of an object.  The transactions of one producer do not overlap,
 * so a batch compares as equal to the transaction that it belongs to. */
static int compare_transactions(const void *left, const void *right)
{
    const struct archive_transaction *a = left;
    const struct archive_transaction *b = right;
    if (a->producer_id != b->producer_id) {
        return a->producer_id < b->producer_id ? -1 : 1;
    }
    return a->marker_offset < b->first_offset ? -1 : a->first_offset > b->marker_offset;
}

static bool is_aborted(const struct archive_trailer *trailer, const struct wire_batch *batch)
{
    const struct archive_transaction key = {batch->producer_id, batch->base_offset,
                                            batch->base_offset};
    return wire_batch_is_transactional(batch) && trailer->transaction_count > 0 &&
           bsearch(&key, trailer->transactions, trailer->transaction_count, sizeof key,
                   compare_transactions) != NULL;
}

/* The object has passed archive_object_check().  Its records below start_offset are deleted, or
 * were in an earlier object too. */
static void print_object(struct salvage *salvage, const struct archive_object *object,
                         const uint8_t *data, int64_t start_offset)
{
    struct archive_trailer trailer;
    struct wire_batch batch;
    (void)archive_trailer_decode(&trailer, object, data + object->batch_bytes,
                                 object->trailer_bytes);
    if (trailer.transaction_count > 0) {
        qsort(trailer.transactions, trailer.transaction_count, sizeof *trailer.transactions,
              compare_transactions);
    }
    for (size_t at = 0; wire_batch_read(&batch, data + at, object->batch_bytes - at);
         at += batch.total_bytes) {
        int64_t last_offset = batch.base_offset + batch.last_offset_delta;
        bool is_transactional = wire_batch_is_transactional(&batch);
        if (last_offset < start_offset || is_aborted(&trailer, &batch)) {
            continue;
        }
        if (last_offset >= salvage->from_offset) {
            print_early(salvage);
            salvage_print_batch(salvage, &batch,
                                MAX(start_offset, is_transactional ? 0 : salvage->from_offset));
        } else if (is_transactional) {
            note_early(salvage, &batch);
        }
    }
    archive_trailer_free(&trailer);
}

/* ---- Finding objects ---- */

struct objects {
    struct archive_object *items; /* by ascending first offset */
    size_t count;
    size_t capacity;
};

static void add_object(struct objects *objects, const struct archive_object *object)
{
    array_reserve(objects->items, objects->capacity, objects->count + 1);
    objects->items[objects->count++] = *object;
}

/* A key does not tell the trailer, so all bytes count as batches until the download. */
static bool add_listed(const struct io_store_entry *entry, void *context)
{
    struct archive_folder folder;
    struct archive_object object;
    if (archive_key_parse(entry->key, &folder, &object) && entry->size_bytes > 0 &&
        entry->size_bytes <= ARCHIVE_BATCH_BYTES_MAX + ARCHIVE_TRAILER_BYTES_MAX) {
        object.batch_bytes = (uint32_t)entry->size_bytes;
        add_object(context, &object);
    }
    return true;
}

/* A folder may hold several uploads of an offset.  The latest leader's upload comes first. */
static int compare_objects(const void *left, const void *right)
{
    const struct archive_object *a = left;
    const struct archive_object *b = right;
    if (a->first_offset != b->first_offset) {
        return a->first_offset < b->first_offset ? -1 : 1;
    }
    return a->term > b->term ? -1 : a->term < b->term;
}

struct folder_search {
    struct salvage *salvage;
    struct io_store *store;
};

/* Stops at the key of an object in the list, which its random nonce tells from all others. */
static bool visit_key(const struct io_store_entry *entry, void *context)
{
    struct salvage *salvage = ((struct folder_search *)context)->salvage;
    struct archive_folder folder;
    struct archive_object object;
    if (archive_key_parse(entry->key, &folder, &object) &&
        archive_list_has(salvage->tier, &object)) {
        salvage->folder = folder;
        return false;
    }
    return true;
}

static bool visit_cluster(const struct io_store_entry *entry, void *context)
{
    const struct folder_search *search = context;
    char prefix[IO_STORE_KEY_SIZE + sizeof "tiered/"];
    snprintf(prefix, sizeof prefix, "%stiered/", entry->key);
    return strcmp(entry->key + strspn(entry->key, "0123456789abcdef"), "/") != 0 ||
           archive_visit_folder(search->store, prefix, visit_key, context);
}

/* Without all notes, the list of objects is not known, and the folder stands in for it. */
static bool knows_list(const struct salvage *salvage)
{
    return !salvage->is_snapshot_lost && !salvage->is_control_log_lost;
}

static struct objects find_objects(struct salvage *salvage, struct io_store *store)
{
    struct objects objects = {0};
    char prefix[ARCHIVE_KEY_BYTES];
    if (salvage->is_folder_lost && archive_list_count(salvage->tier) > 0) {
        (void)archive_visit_folder(store, "", visit_cluster,
                                   &(struct folder_search){salvage, store});
    }
    if (salvage->is_folder_lost && salvage->is_snapshot_lost) {
        salvage_doubt(salvage, "without the files group and snapshot, the partition's folder in "
                               "the archive may not be found");
    }
    if (knows_list(salvage)) {
        for (size_t i = 0; i < archive_list_count(salvage->tier); i++) {
            add_object(&objects, &salvage->tier->entries[i].object);
        }
    } else if (archive_visit_folder(store, archive_folder_prefix(prefix, &salvage->folder),
                                    add_listed, &objects) &&
               objects.count > 0) {
        qsort(objects.items, objects.count, sizeof *objects.items, compare_objects);
    }
    return objects;
}

/* ---- Printing ---- */

/* Fills in what the key of a listed object does not say. */
static void describe(struct archive_object *object, const struct buf *body)
{
    struct wire_cursor cursor;
    struct wire_batch batch;
    size_t end_bytes = MIN(body->length_bytes, 2 * sizeof(uint32_t));
    wire_cursor_init(&cursor, body->data + body->length_bytes - end_bytes, end_bytes, NULL);
    uint32_t trailer_bytes = wire_read_uint32(&cursor);
    object->trailer_bytes = (uint32_t)MIN(trailer_bytes, body->length_bytes);
    object->trailer_crc = wire_read_uint32(&cursor);
    object->batch_bytes = (uint32_t)body->length_bytes - object->trailer_bytes;
    object->max_timestamp_ms = -1;
    for (size_t at = 0; wire_batch_read(&batch, body->data + at, object->batch_bytes - at) &&
                        batch.total_bytes <= object->batch_bytes - at;
         at += batch.total_bytes) {
        if (batch.record_count > 0) {
            object->max_timestamp_ms = MAX(object->max_timestamp_ms, batch.max_timestamp);
        }
    }
}

/* Returns NULL when request->body is the whole object, or else the reason. */
static const char *download(struct io_store *store, struct io_store_request *request,
                            struct archive_object *object)
{
    if (io_store_run(store, request) != IO_STORE_OK) {
        return request->result == IO_STORE_MISSING ? "the object is missing" : request->error;
    }
    if (object->trailer_bytes == 0) {
        describe(object, request->body);
    }
    return archive_object_check(object, request->body->data, request->body->length_bytes);
}

static void report_missing(struct salvage *salvage, int64_t first_offset, int64_t end_offset)
{
    if (first_offset < end_offset) {
        salvage_doubt(salvage, "the offsets %lld to %lld are damaged or missing in the archive",
                      (long long)first_offset, (long long)end_offset - 1);
    }
}

/* Returns the end of the last object that was printed, or 0. */
static int64_t print_objects(struct salvage *salvage, struct io_store *store,
                             const struct objects *objects)
{
    int64_t local_start = salvage->segment_count > 0
                              ? MAX(salvage->start_offset, salvage->segment_bases[0])
                              : INT64_MAX;
    int64_t offset = salvage->tier != NULL ? salvage->tier->start_offset
                                           : MIN(objects->items[0].first_offset, local_start);
    int64_t printed_end = 0;
    salvage->first_offset = offset = MAX(offset, salvage->given_start);
    for (size_t i = 0; i < objects->count; i++) {
        struct archive_object *object = &objects->items[i];
        if (object->end_offset <= offset) {
            continue;
        }
        if (object->first_offset > MAX(offset, local_start)) {
            break; /* an object is unreadable, and the segments have its last records */
        }
        struct io_store_request request = {.operation = IO_STORE_GET,
                                           .length_bytes = archive_object_bytes(object)};
        archive_key(request.key, &salvage->folder, object);
        const char *fault = download(store, &request, object);
        if (fault != NULL) {
            tool_fail("cannot read %s: %s", request.key, fault);
        } else {
            report_missing(salvage, offset, object->first_offset);
            print_object(salvage, object, request.body->data, offset);
            offset = printed_end = object->end_offset;
        }
        buf_release(request.body);
    }
    report_missing(salvage, offset, salvage->start_offset);
    return printed_end;
}

void salvage_print_archive(struct salvage *salvage, struct io_store *store)
{
    /* This matters whatever from_offset is, because a transaction may begin below it. */
    if (salvage->is_snapshot_lost) {
        salvage_doubt(salvage,
                      "the file snapshot is damaged, missing or too old, so it is unknown which "
                      "offsets below %lld were deleted; --archive prints all that the archive has",
                      (long long)salvage->start_offset);
    }
    if (store != NULL) {
        struct objects objects = find_objects(salvage, store);
        int64_t end_offset = objects.count > 0 ? print_objects(salvage, store, &objects) : 0;
        salvage->start_offset = MAX(salvage->start_offset, end_offset);
        memory_free(objects.items);
        return;
    }
    salvage->skips_archive = salvage->first_offset < salvage->start_offset;
    if (salvage->skips_archive && salvage->from_offset < salvage->start_offset) {
        salvage_doubt(
            salvage,
            "the offsets %lld to %lld are only in the archive: give its archive_url to --archive",
            (long long)MAX(salvage->from_offset, salvage->first_offset),
            (long long)salvage->start_offset - 1);
    }
}

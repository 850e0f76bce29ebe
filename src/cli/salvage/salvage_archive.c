/* SPDX-License-Identifier: Apache-2.0
 *
 * salvage_archive.c -- prints the records that a tiered partition has in the archive, one object at
 * a time.  The archive goes before the segments, because they may be damaged where it is whole.
 */
#include "cli/salvage/salvage.h"

#include "cli/tool/output.h"
#include "cli/tool/tool.h"

#include <stdlib.h>
#include <sys/param.h>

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

/* The object has passed archive_object_check(). */
static void print_object(struct salvage *salvage, const struct archive_object *object,
                         const uint8_t *data, int64_t from_offset)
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
        if (!is_aborted(&trailer, &batch)) {
            salvage_print_batch(salvage, &batch, from_offset);
        }
    }
    archive_trailer_free(&trailer);
}

/* Returns NULL when request->body is the whole object, or else the reason. */
static const char *download(struct io_store *store, struct io_store_request *request,
                            const struct archive_object *object)
{
    if (io_store_run(store, request) != IO_STORE_OK) {
        return request->result == IO_STORE_MISSING ? "the object is missing" : request->error;
    }
    return archive_object_check(object, request->body->data, request->body->length_bytes);
}

/* Returns the offset from which the segments must go on. */
static int64_t print_objects(struct salvage *salvage, struct io_store *store, int64_t offset)
{
    const struct archive_entry *entry;
    bool prefers_segments = false;
    while (!prefers_segments && (entry = archive_list_find(salvage->tier, offset)) != NULL) {
        const struct archive_object *object = &entry->object;
        struct io_store_request request = {.operation = IO_STORE_GET,
                                           .length_bytes = archive_object_bytes(object)};
        archive_key(request.key, &salvage->folder, object);
        const char *fault = download(store, &request, object);
        int64_t end_offset = object->end_offset;
        if (fault == NULL) {
            print_object(salvage, object, request.body->data, offset);
        } else if (end_offset > salvage->start_offset) {
            prefers_segments = true;
            end_offset = MAX(offset, salvage->start_offset);
        }
        if (fault != NULL && offset < end_offset) {
            salvage->is_incomplete = true;
            tool_fail("the offsets %lld to %lld are missing: cannot read %s: %s", (long long)offset,
                      (long long)end_offset - 1, request.key, fault);
        }
        buf_release(request.body);
        offset = end_offset;
    }
    return offset;
}

void salvage_print_archive(struct salvage *salvage, struct io_store *store)
{
    if (archive_list_count(salvage->tier) == 0) {
        return;
    }
    int64_t offset = MAX(salvage->from_offset, salvage->tier->start_offset);
    if (offset >= archive_list_end(salvage->tier)) {
        return;
    }
    if (store != NULL && salvage->folder.group_id != 0) {
        int64_t end_offset = print_objects(salvage, store, offset);
        salvage->start_offset = MAX(salvage->start_offset, end_offset);
    } else if (offset < salvage->start_offset) {
        salvage->is_incomplete = true;
        tool_fail("the offsets %lld to %lld are only in the archive: %s", (long long)offset,
                  (long long)salvage->start_offset - 1,
                  store == NULL
                      ? "give its archive_url to --archive"
                      : "the file group, which names their folder, is damaged or missing");
    }
}

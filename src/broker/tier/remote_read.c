/* SPDX-License-Identifier: Apache-2.0
 *
 * remote_read.c -- finds the object, the chunk and the batch for an offset or a time.
 *
 * Locality: see remote_read.h.
 */
#include "broker/tier/remote_read.h"

#include "base/assert.h"
#include "broker/partition/partition_tier.h"
#include "broker/tier/remote_cache.h"

#define PIECES_AHEAD 2

static uint64_t local_start(const struct partition *partition)
{
    return log_start_offset(replica_group_log(partition->group));
}

static uint64_t end_of(const struct wire_batch *batch)
{
    return (uint64_t)batch->base_offset + (uint64_t)batch->last_offset_delta + 1;
}

static const struct archive_entry *entry_at(const struct partition *partition, uint64_t offset)
{
    return archive_list_find(partition->tier, (int64_t)offset);
}

/* ---- By offset ---- */

/* Orders the chunks from an offset on.  A trailer that is not there yet ends the walk. */
static void read_ahead(const struct partition *partition, uint64_t offset)
{
    for (int i = 0; i < PIECES_AHEAD && offset < local_start(partition); i++) {
        const struct archive_entry *entry = entry_at(partition, offset);
        struct remote_object *object = NULL;
        struct buf *batches = NULL;
        if (entry == NULL ||
            remote_cache_object(partition, entry, REMOTE_AHEAD, &object) != READ_DATA) {
            return;
        }
        uint32_t number = archive_trailer_find(&object->trailer, (int64_t)offset);
        if (number == object->trailer.chunk_count) {
            return;
        }
        offset = (uint64_t)object->trailer.chunks[number].end_offset;
        (void)remote_cache_chunk(object, number, REMOTE_AHEAD, &batches);
    }
    /* The trailer of a further object must come before its chunks can be ordered. */
    const struct archive_entry *entry = entry_at(partition, offset);
    struct remote_object *object = NULL;
    if (entry != NULL && offset < local_start(partition)) {
        (void)remote_cache_object(partition, entry, REMOTE_AHEAD, &object);
    }
}

/* Returns true when the slice reaches the end of the chunk. */
static bool cut_slice(struct buf *batches, uint64_t offset, uint64_t limit_offset,
                      uint64_t bytes_max, struct log_fetched *fetched)
{
    struct wire_batch batch;
    size_t from = 0;
    size_t to = 0;
    while (wire_batch_read(&batch, batches->data + to, batches->length_bytes - to)) {
        /* Empty batches at the beginning must not use up bytes_max, but a last one stays. */
        bool is_needless = to == from && batch.record_count == 0 && end_of(&batch) < limit_offset &&
                           to + batch.total_bytes < batches->length_bytes;
        if (end_of(&batch) <= offset || is_needless) {
            from += batch.total_bytes;
        } else if (to > from && (to - from + batch.total_bytes > bytes_max ||
                                 (uint64_t)batch.base_offset >= limit_offset)) {
            break;
        }
        to += batch.total_bytes;
        fetched->end_offset = end_of(&batch);
    }
    ensure(to > from);
    fetched->file = NULL;
    fetched->position = 0;
    fetched->length_bytes = to - from;
    fetched->slice_count = 1;
    fetched->slices[0] =
        (struct buf_slice){buf_reference(batches), batches->data + from, to - from};
    return to == batches->length_bytes;
}

static enum read_outcome fetch(const struct partition *partition, uint64_t offset,
                               uint64_t limit_offset, uint64_t bytes_max,
                               struct log_fetched *fetched)
{
    require(offset < limit_offset);
    const struct archive_entry *entry = entry_at(partition, offset);
    struct remote_object *object = NULL;
    struct buf *batches = NULL;
    enum read_outcome outcome = entry == NULL
                                    ? READ_UNREACHABLE
                                    : remote_cache_object(partition, entry, REMOTE_NOW, &object);
    if (outcome != READ_DATA) {
        return outcome;
    }
    uint32_t number = archive_trailer_find(&object->trailer, (int64_t)offset);
    if (number == object->trailer.chunk_count) {
        return READ_UNREACHABLE; /* a tiered object ends with a batch */
    }
    uint64_t next_offset = (uint64_t)object->trailer.chunks[number].end_offset;
    outcome = remote_cache_chunk(object, number, REMOTE_NOW, &batches);
    if (outcome == READ_DATA && cut_slice(batches, offset, limit_offset, bytes_max, fetched)) {
        remote_cache_pass(object, number);
    }
    if (outcome != READ_UNREACHABLE) {
        read_ahead(partition, next_offset);
    }
    return outcome;
}

static const struct producer_aborts *aborts_at(const struct partition *partition, uint64_t offset)
{
    struct remote_object *object = NULL;
    enum read_outcome outcome =
        remote_cache_object(partition, entry_at(partition, offset), REMOTE_NOW, &object);
    ensure(outcome == READ_DATA);
    return &object->aborts;
}

/* ---- By time ---- */

/* Searches one object.  Returns READ_DATA with the batch, or after moving *offset. */
static enum read_outcome search_object(const struct partition *partition,
                                       const struct archive_entry *entry, int64_t timestamp_ms,
                                       uint64_t *offset, struct buf_slice *found)
{
    struct remote_object *object = NULL;
    enum read_outcome outcome = remote_cache_object(partition, entry, REMOTE_NOW, &object);
    if (outcome != READ_DATA) {
        return outcome;
    }
    const struct archive_trailer *trailer = &object->trailer;
    for (uint32_t i = archive_trailer_find(trailer, (int64_t)*offset);
         i < trailer->chunk_count && *offset < local_start(partition); i++) {
        struct buf *batches = NULL;
        struct wire_batch batch;
        if (trailer->chunks[i].max_timestamp_ms >= timestamp_ms) {
            outcome = remote_cache_chunk(object, i, REMOTE_NOW, &batches);
            if (outcome != READ_DATA) {
                return outcome;
            }
            remote_cache_pass(object, i);
        }
        for (size_t at = 0; batches != NULL &&
                            wire_batch_read(&batch, batches->data + at, batches->length_bytes - at);
             at += batch.total_bytes) {
            if (batch.record_count > 0 && batch.max_timestamp >= timestamp_ms &&
                end_of(&batch) > *offset) {
                *found = (struct buf_slice){buf_reference(batches), batch.data, batch.total_bytes};
                return READ_DATA;
            }
        }
        *offset = (uint64_t)trailer->chunks[i].end_offset;
    }
    *offset = (uint64_t)entry->object.end_offset;
    return READ_DATA;
}

static enum read_outcome find_time(const struct partition *partition, int64_t timestamp_ms,
                                   uint64_t *offset, struct buf_slice *found)
{
    enum read_outcome outcome = READ_DATA;
    while (outcome == READ_DATA && found->buf == NULL && *offset < local_start(partition)) {
        const struct archive_entry *entry =
            archive_list_find_time(partition->tier, (int64_t)*offset, timestamp_ms);
        if (entry == NULL || (uint64_t)entry->object.first_offset >= local_start(partition)) {
            break;
        }
        outcome = search_object(partition, entry, timestamp_ms, offset, found);
    }
    return outcome;
}

const struct remote_reader tier_reader = {
    .fetch = fetch,
    .find_time = find_time,
    .aborts_at = aborts_at,
    .await = remote_cache_await,
};

/* SPDX-License-Identifier: Apache-2.0
 *
 * remote_read.c -- finds the object, the chunk and the batch for an offset or a time.
 *
 * Locality: see remote_read.h.
 */
#include "broker/partition/remote_read.h"

#include "base/assert.h"
#include "broker/partition/partition_tier.h"
#include "producer/transactions.h"

#include <errno.h>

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

bool remote_holds(const struct partition *partition, uint64_t offset)
{
    return offset < local_start(partition) && offset >= partition_log_start(partition);
}

/* ---- By offset ---- */

/* Orders the chunks from an offset on.  A trailer that is not there yet ends the walk. */
static void read_ahead(const struct partition *partition, uint64_t offset)
{
    for (int i = 0; i < PIECES_AHEAD && offset < local_start(partition); i++) {
        const struct archive_entry *entry = entry_at(partition, offset);
        struct remote_object *object = NULL;
        struct buf *batches = NULL;
        if (entry == NULL || remote_cache_object(partition, entry, REMOTE_AHEAD, &object) != 0) {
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
        if (end_of(&batch) <= offset) {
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
    fetched->length_bytes = to - from;
    fetched->slice_count = 1;
    fetched->slices[0] =
        (struct buf_slice){buf_reference(batches), batches->data + from, to - from};
    return to == batches->length_bytes;
}

int remote_fetch(const struct partition *partition, uint64_t offset, uint64_t limit_offset,
                 uint64_t bytes_max, struct log_fetched *fetched)
{
    require(offset < limit_offset);
    const struct archive_entry *entry = entry_at(partition, offset);
    struct remote_object *object = NULL;
    struct buf *batches = NULL;
    int result =
        entry == NULL ? -EREMOTEIO : remote_cache_object(partition, entry, REMOTE_NOW, &object);
    if (result != 0) {
        return result;
    }
    uint32_t number = archive_trailer_find(&object->trailer, (int64_t)offset);
    if (number == object->trailer.chunk_count) {
        return -EREMOTEIO; /* a tiered object ends with a batch */
    }
    uint64_t next_offset = (uint64_t)object->trailer.chunks[number].end_offset;
    result = remote_cache_chunk(object, number, REMOTE_NOW, &batches);
    if (result == 0 && cut_slice(batches, offset, limit_offset, bytes_max, fetched)) {
        remote_cache_pass(object, number);
    }
    if (result != -EREMOTEIO) {
        read_ahead(partition, next_offset);
    }
    return result;
}

const struct producer_aborts *partition_aborts_at(const struct partition *partition,
                                                  uint64_t offset)
{
    if (!remote_holds(partition, offset)) {
        return producer_aborts(partition->producers);
    }
    struct remote_object *object = NULL;
    int result = remote_cache_object(partition, entry_at(partition, offset), REMOTE_NOW, &object);
    ensure(result == 0);
    return &object->aborts;
}

/* ---- By time ---- */

/* Searches one object.  Returns 0 with the batch, or after moving from_offset. */
static int search_object(const struct partition *partition, const struct archive_entry *entry,
                         struct time_search *search, struct buf_slice *found)
{
    struct remote_object *object = NULL;
    int result = remote_cache_object(partition, entry, REMOTE_NOW, &object);
    if (result != 0) {
        return result;
    }
    const struct archive_trailer *trailer = &object->trailer;
    for (uint32_t i = archive_trailer_find(trailer, (int64_t)search->from_offset);
         i < trailer->chunk_count && search->from_offset < local_start(partition); i++) {
        struct buf *batches = NULL;
        struct wire_batch batch;
        if (trailer->chunks[i].max_timestamp_ms >= search->timestamp_ms) {
            result = remote_cache_chunk(object, i, REMOTE_NOW, &batches);
            if (result != 0) {
                return result;
            }
            remote_cache_pass(object, i);
        }
        for (size_t at = 0; batches != NULL &&
                            wire_batch_read(&batch, batches->data + at, batches->length_bytes - at);
             at += batch.total_bytes) {
            if (batch.record_count > 0 && batch.max_timestamp >= search->timestamp_ms &&
                end_of(&batch) > search->from_offset) {
                *found = (struct buf_slice){buf_reference(batches), batch.data, batch.total_bytes};
                return 0;
            }
        }
        search->from_offset = (uint64_t)trailer->chunks[i].end_offset;
    }
    search->from_offset = (uint64_t)entry->object.end_offset;
    return 0;
}

static void search_on(struct remote_wait *wait, const struct partition *partition);

/* Retention may have moved records to the other tier, behind the back of the local search. */
static void local_search_done(struct log_find_time *local, int result, struct buf_slice batch)
{
    struct time_search *search = container_of(local, struct time_search, local);
    const struct partition *partition =
        partition_find(search->wait.shard, search->wait.raft_group_id);
    if (partition != NULL && partition_shows_log(partition) && partition->tier != NULL &&
        local_start(partition) > search->from_offset) {
        search_on(&search->wait, partition);
    } else {
        search->done(search, result, batch);
    }
}

static void search_on(struct remote_wait *wait, const struct partition *partition)
{
    struct time_search *search = container_of(wait, struct time_search, wait);
    struct buf_slice found = {0};
    int result = partition == NULL ? -EREMOTEIO : 0;
    if (partition != NULL && search->from_offset < partition_log_start(partition)) {
        search->from_offset = partition_log_start(partition);
    }
    while (result == 0 && found.buf == NULL && search->from_offset < local_start(partition)) {
        const struct archive_entry *entry = archive_list_find_time(
            partition->tier, (int64_t)search->from_offset, search->timestamp_ms);
        if (entry == NULL || (uint64_t)entry->object.first_offset >= local_start(partition)) {
            break;
        }
        result = search_object(partition, entry, search, &found);
    }
    if (result == -EINPROGRESS) {
        remote_cache_await(partition, wait);
    } else if (result != 0 || found.buf != NULL) {
        search->done(search, result != 0 ? -EREMOTEIO : 0, found);
        buf_release(found.buf);
    } else {
        search->from_offset = local_start(partition);
        search->local = (struct log_find_time){.timestamp_ms = search->timestamp_ms,
                                               .limit_offset = search->limit_offset,
                                               .done = local_search_done};
        log_find_time(replica_group_log(partition->group), &search->local);
    }
}

void time_search_start(const struct partition *partition, struct time_search *search)
{
    search->from_offset = 0;
    search->wait = (struct remote_wait){.shard = partition->shard,
                                        .raft_group_id = partition->spec.raft_group_id,
                                        .resume = search_on};
    search_on(&search->wait, partition);
}

int64_t remote_max_timestamp(const struct partition *partition)
{
    int64_t max_ms = -1;
    for (size_t i = 0; i < archive_list_count(partition->tier); i++) {
        const struct archive_object *object = &partition->tier->entries[i].object;
        if ((uint64_t)object->first_offset < local_start(partition) &&
            object->max_timestamp_ms > max_ms) {
            max_ms = object->max_timestamp_ms;
        }
    }
    return max_ms;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * share_trim.c -- cuts the acquired records out of a batch that has many more, and finds the
 * records of a compacted batch.
 *
 * A worker that takes one record at a time would otherwise receive and parse the whole batch for
 * each.  The shard keeps such batches decompressed and indexed for up to a second.
 *
 * Locality: the shard of the partition.
 */
#include "base/array.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"
#include "io/file.h"

/* A batch is trimmed from this size on, when at most this fraction of its records is wanted. */
#define BATCH_BYTES_MIN 2048
#define WANTED_FRACTION 8
#define BATCH_BYTES_MAX (4u << 20) /* stored or decompressed */
#define SHARD_BYTES_MAX (16u << 20)

struct indexed_batch {
    struct batch_name {
        uint64_t raft_group_id;
        int64_t base_offset;
        uint64_t crc;
    } name;
    uint8_t head[WIRE_BATCH_HEAD_BYTES];
    struct wire_writer records;
    struct record_place {
        int32_t offset_delta;
        uint32_t position;
    } * places;
    uint32_t count; /* 0: the batch cannot be read, or is too large */
    uint32_t capacity;
};

static void index_records(struct indexed_batch *indexed, const uint8_t *data, size_t length,
                          size_t *budget_bytes)
{
    struct wire_batch batch;
    struct wire_record record;
    if (!wire_batch_read(&batch, data, length) || !wire_batch_crc_matches(&batch)) {
        return;
    }
    memcpy(indexed->head, data, sizeof indexed->head);
    struct wire_record_reader *reader = wire_record_reader_open(&batch, BATCH_BYTES_MAX);
    while (wire_record_reader_next(reader, &record)) {
        array_reserve(indexed->places, indexed->capacity, indexed->count + 1);
        indexed->places[indexed->count++] = (struct record_place){
            record.offset_delta, (uint32_t)wire_writer_length(&indexed->records)};
        wire_record_copy(&record, &indexed->records);
    }
    size_t used_bytes = length + wire_record_reader_bytes(reader);
    *budget_bytes -= used_bytes < *budget_bytes ? used_bytes : *budget_bytes;
    indexed->count = wire_record_reader_error(reader) == NULL ? indexed->count : 0;
    wire_record_reader_close(reader);
}

static struct indexed_batch *add_batch(struct share_shard *shares, struct batch_name name,
                                       const struct log_fetched *fetched, size_t length)
{
    size_t *budget_bytes = &shares->shard->record_read_budget_bytes;
    struct indexed_batch *indexed = memory_allocate_zeroed(sizeof *indexed);
    indexed->name = name;
    wire_writer_init(&indexed->records, length);
    if (fetched->file == NULL) {
        index_records(indexed, fetched->slices[0].data, length, budget_bytes);
    } else {
        uint8_t *data = memory_allocate(length);
        if (io_file_read(fetched->file, fetched->position, data, length, &length) == 0) {
            index_records(indexed, data, length, budget_bytes);
        }
        memory_free(data);
    }
    shares->indexed_bytes +=
        indexed->records.buf->capacity_bytes + indexed->capacity * sizeof *indexed->places;
    map_put_bytes(&shares->indexed_batches, &indexed->name, sizeof name, indexed);
    return indexed;
}

/* Returns the number of records before the offset. */
static uint32_t rank_of(const struct indexed_batch *indexed, int64_t offset)
{
    uint32_t low = 0;
    for (uint32_t high = indexed->count; low < high;) {
        uint32_t middle = (low + high) / 2;
        if (indexed->name.base_offset + indexed->places[middle].offset_delta < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void cut(const struct indexed_batch *indexed, struct share_span span,
                struct log_fetched *fetched)
{
    uint32_t first = rank_of(indexed, span.first_offset);
    uint32_t end = rank_of(indexed, span.end_offset);
    if (first >= end) {
        return;
    }
    size_t from = indexed->places[first].position;
    size_t to = end < indexed->count ? indexed->places[end].position
                                     : wire_writer_length(&indexed->records);
    if (WIRE_BATCH_HEAD_BYTES + to - from >= fetched->length_bytes) {
        return;
    }
    struct buf *batch = wire_batch_excerpt(indexed->head, indexed->records.buf->data + from,
                                           to - from, (int32_t)(end - first));
    log_fetched_release(fetched);
    fetched->file = NULL;
    fetched->length_bytes = batch->length_bytes;
    fetched->slice_count = 1;
    fetched->slices[0] = (struct buf_slice){batch, batch->data, batch->length_bytes};
}

/* Returns the index of the first fetched batch, or NULL beyond a limit. */
static const struct indexed_batch *index_of(struct share_partition *share,
                                            const struct wire_batch *head,
                                            const struct log_fetched *fetched)
{
    struct share_shard *shares = share->shard->shares;
    const struct batch_name name = {share->raft_group_id, head->base_offset, head->crc};
    const struct indexed_batch *indexed =
        map_get_bytes(&shares->indexed_batches, &name, sizeof name);
    if (indexed == NULL && head->total_bytes <= BATCH_BYTES_MAX &&
        shares->indexed_bytes < SHARD_BYTES_MAX && share->shard->record_read_budget_bytes > 0) {
        indexed = add_batch(shares, name, fetched, head->total_bytes);
    }
    return indexed != NULL && indexed->count > 0 ? indexed : NULL;
}

void share_trim(struct share_partition *share, const struct wire_batch *head,
                struct share_span span, struct log_fetched *fetched)
{
    if (head->total_bytes != fetched->length_bytes || head->total_bytes < BATCH_BYTES_MIN ||
        span.end_offset - span.first_offset > head->record_count / WANTED_FRACTION) {
        return;
    }
    const struct indexed_batch *indexed = index_of(share, head, fetched);
    if (indexed != NULL) {
        cut(indexed, span, fetched);
    }
}

int64_t share_trim_gap_end(struct share_partition *share, const struct wire_batch *head,
                           const struct log_fetched *fetched, int64_t offset)
{
    const struct indexed_batch *indexed = index_of(share, head, fetched);
    if (indexed == NULL) {
        return offset;
    }
    uint32_t rank = rank_of(indexed, offset);
    return head->base_offset + (rank < indexed->count ? indexed->places[rank].offset_delta
                                                      : (int64_t)head->last_offset_delta + 1);
}

void share_trim_forget(struct share_shard *shares)
{
    size_t position = 0;
    struct indexed_batch *indexed;
    while ((indexed = map_next(&shares->indexed_batches, &position)) != NULL) {
        wire_writer_free(&indexed->records);
        memory_free(indexed->places);
        memory_free(indexed);
    }
    map_free(&shares->indexed_batches);
    shares->indexed_bytes = 0;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * reader.c -- reads records at any offsets for a redrive.
 *
 * Letters name their jobs in no fixed order, so a reader keeps its latest responses.  A response
 * without records proves nothing: the leader may be downloading them.
 */
#include "redrive/run.h"
#include "wire/fetch.h"

#define FETCH_VERSION 12
#define WAIT_MS_MAX 500
#define BASE_OFFSET_MAX (INT64_MAX / 2) /* leaves room for sums */

static void close_records(struct run_reader *reader)
{
    if (reader->records != NULL) {
        wire_record_reader_close(reader->records);
        reader->records = NULL;
    }
}

static void drop_oldest(struct run_reader *reader)
{
    reader->kept_bytes -= (size_t)reader->responses->batches.length;
    buf_release(reader->responses->frame);
    reader->response_count--;
    memmove(reader->responses, reader->responses + 1,
            reader->response_count * sizeof reader->responses[0]);
}

void run_reader_free(struct run_reader *reader)
{
    close_records(reader);
    while (reader->response_count > 0) {
        drop_oldest(reader);
    }
}

/* Returns false when the bytes begin with no whole batch. */
static bool take_batch(struct wire_bytes *bytes, struct wire_batch *batch)
{
    if (bytes->length <= 0 || !wire_batch_read(batch, bytes->data, (size_t)bytes->length) ||
        batch->data == NULL || batch->magic != 2 || batch->base_offset < 0 ||
        batch->base_offset > BASE_OFFSET_MAX || batch->last_offset_delta < 0) {
        return false;
    }
    bytes->data += batch->total_bytes;
    bytes->length -= (int32_t)batch->total_bytes;
    return true;
}

/* ---- Fetching ---- */

static enum wire_error keep_response(struct run *run, struct run_reader *reader,
                                     const struct run_partition *partition, int64_t offset,
                                     const struct fetch_response_partition_data *data)
{
    struct wire_bytes rest = {data->records.data, data->records.length};
    struct run_response response = {partition, offset, offset, NULL, rest};
    struct wire_batch batch;
    if (data->error_code != WIRE_ERROR_NONE) {
        return data->error_code;
    }
    while (take_batch(&rest, &batch) && wire_batch_crc_matches(&batch)) {
        response.first_offset = min_i64(response.first_offset, batch.base_offset);
        response.end_offset = run_batch_end(&batch);
        response.batches.length = data->records.length - rest.length;
    }
    if (response.end_offset <= offset) {
        return offset >= data->high_watermark ? WIRE_ERROR_OFFSET_OUT_OF_RANGE
                                              : WIRE_ERROR_REQUEST_TIMED_OUT;
    }
    while (reader->response_count == RUN_RESPONSES_MAX ||
           reader->kept_bytes > reader->kept_bytes_max) {
        drop_oldest(reader);
    }
    response.frame = buf_reference(run->frame);
    reader->responses[reader->response_count++] = response;
    reader->kept_bytes += (size_t)response.batches.length;
    return WIRE_ERROR_NONE;
}

/* Returns NONE for an offset outside the partition's range, which ListOffsets has confirmed. */
static enum run_read fetch(struct run *run, struct run_reader *reader,
                           struct run_partition *partition, int64_t offset)
{
    struct fetch_request_fetch_partition row;
    struct fetch_request_fetch_topic topic = {
        .topic = wire_string_from(partition->topic), .partitions = &row, .partitions_count = 1};
    struct fetch_request request;
    struct fetch_response response;
    int64_t deadline_ms = 0;
    fetch_request_fetch_partition_init(&row);
    row.partition = partition->index;
    row.fetch_offset = offset;
    row.partition_max_bytes = reader->fetch_bytes;
    fetch_request_init(&request);
    request.min_bytes = 1;
    request.max_bytes = reader->fetch_bytes;
    request.max_wait_ms = (int32_t)min_i64(WAIT_MS_MAX, run->host->timeout_ms / 2);
    request.topics = &topic;
    request.topics_count = 1;
    do {
        if (RUN_CALL(run, run_leader_of(partition), fetch, FETCH, &request, &response) &&
            response.responses_count == 1 && response.responses->partitions_count == 1) {
            run->error =
                keep_response(run, reader, partition, offset, response.responses->partitions);
            partition->start_offset =
                max_i64(partition->start_offset,
                        run->error == WIRE_ERROR_NONE
                            ? min_i64(offset, response.responses->partitions->log_start_offset)
                            : 0);
        }
        if (run->error == WIRE_ERROR_OFFSET_OUT_OF_RANGE) {
            if (!run_list_range(run, partition)) {
                return RUN_READ_FAILED;
            }
            if (offset < partition->start_offset || offset >= partition->end_offset) {
                return RUN_READ_NONE;
            }
            run->error = WIRE_ERROR_OFFSET_NOT_AVAILABLE;
        }
    } while (run_retries(run, &deadline_ms));
    return run_check(run, partition->topic) ? RUN_READ_FOUND : RUN_READ_FAILED;
}

/* ---- Steps ---- */

/* Returns false when the rest of the response ends before the offset. */
static bool walk_to(struct run_reader *reader, int64_t offset)
{
    close_records(reader);
    while (take_batch(&reader->rest, &reader->batch)) {
        if (run_batch_end(&reader->batch) > offset) {
            return true;
        }
    }
    return false;
}

/* Returns false when no kept response has the offset. */
static bool find_kept(struct run_reader *reader, const struct run_partition *partition,
                      int64_t offset)
{
    if (reader->partition == partition && offset >= reader->batch.base_offset &&
        (offset < run_batch_end(&reader->batch) || walk_to(reader, offset))) {
        return true;
    }
    close_records(reader);
    reader->partition = NULL;
    for (size_t i = reader->response_count; i-- > 0;) {
        const struct run_response *kept = &reader->responses[i];
        if (kept->partition == partition && offset >= kept->first_offset &&
            offset < kept->end_offset) {
            reader->partition = partition;
            reader->rest = kept->batches;
            return walk_to(reader, offset);
        }
    }
    return false;
}

enum run_read run_read_batch(struct run *run, struct run_reader *reader,
                             struct run_partition *partition, int64_t offset, int64_t end_offset)
{
    while ((offset = max_i64(offset, partition->start_offset)) < end_offset) {
        if (find_kept(reader, partition, offset)) {
            return reader->batch.base_offset < end_offset ? RUN_READ_FOUND : RUN_READ_NONE;
        }
        enum run_read read = fetch(run, reader, partition, offset);
        if (read == RUN_READ_FAILED ||
            (read == RUN_READ_NONE && offset >= partition->start_offset)) {
            return read;
        }
    }
    return RUN_READ_NONE;
}

static enum run_read read_in_batch(struct run *run, struct run_reader *reader, int64_t offset)
{
    const struct wire_batch *batch = &reader->batch;
    if (reader->records == NULL || reader->offset >= offset) {
        close_records(reader);
        reader->records = wire_record_reader_open(batch, run->host->batch_bytes_max);
    }
    while (wire_record_reader_next(reader->records, &reader->record)) {
        reader->offset = batch->base_offset + reader->record.offset_delta;
        if (wire_batch_is_log_append_time(batch)) {
            reader->record.timestamp_ms = batch->max_timestamp;
        }
        if (reader->offset >= offset) {
            return RUN_READ_FOUND;
        }
    }
    const char *damage = wire_record_reader_error(reader->records);
    if (damage != NULL) {
        bool is_large = wire_record_reader_at_limit(reader->records);
        run_fail(run, WIRE_ERROR_INVALID_RECORD,
                 "the batch at offset %lld of %s-%d cannot be read: %s",
                 (long long)batch->base_offset, reader->partition->topic, reader->partition->index,
                 damage);
        run->result->may_skip = !is_large;
    }
    close_records(reader);
    return damage != NULL ? RUN_READ_FAILED : RUN_READ_NONE;
}

enum run_read run_read_record(struct run *run, struct run_reader *reader,
                              struct run_partition *partition, int64_t offset, int64_t end_offset)
{
    enum run_read read;
    while ((read = run_read_batch(run, reader, partition, offset, end_offset)) == RUN_READ_FOUND) {
        read = wire_batch_is_control(&reader->batch)
                   ? RUN_READ_NONE
                   : read_in_batch(run, reader, max_i64(offset, partition->start_offset));
        if (read != RUN_READ_NONE) {
            return read == RUN_READ_FOUND && reader->offset >= end_offset ? RUN_READ_NONE : read;
        }
        offset = run_batch_end(&reader->batch);
    }
    return read;
}

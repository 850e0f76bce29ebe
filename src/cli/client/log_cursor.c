/* SPDX-License-Identifier: Apache-2.0
 *
 * log_cursor.c -- see log_cursor.h.
 */
#include "cli/client/log_cursor.h"

#include "cli/client/fetch.h"

#include <sys/param.h>

void log_cursor_open(struct log_cursor *cursor, struct admin_client *admin,
                     const struct admin_partition *partition, struct offset_range range,
                     int32_t fetch_bytes)
{
    *cursor = (struct log_cursor){.state = LOG_CURSOR_READING,
                                  .partition = partition,
                                  .next_offset = range.start,
                                  .batch_end_offset = range.start,
                                  .admin = admin,
                                  .end_offset = range.end,
                                  .fetch_bytes = fetch_bytes};
}

void log_cursor_close(struct log_cursor *cursor)
{
    records_close(&cursor->records);
    buf_release(cursor->response);
    transaction_walk_end(&cursor->aborted);
    cursor->records = (struct records){0};
    cursor->response = NULL;
}

static void fail(struct log_cursor *cursor, const char *reason)
{
    tool_fail("%s-%d: cannot read on at offset %lld: %s", cursor->partition->topic->name,
              cursor->partition->index, (long long)cursor->next_offset, reason);
    cursor->state = LOG_CURSOR_FAILED;
}

/* ---- Fetching ---- */

static void keep_response(void *context, int32_t position, struct wire_bytes batches,
                          const struct fetch_response_partition_data *data)
{
    (void)position;
    struct log_cursor *cursor = context;
    log_cursor_close(cursor);
    cursor->response = buf_reference(cursor->admin->response.frame);
    transaction_walk_begin(&cursor->aborted, data->aborted_transactions,
                           (size_t)MAX(0, data->aborted_transactions_count));
    records_open(&cursor->records, cursor->partition->topic->name, cursor->partition->index,
                 batches);
}

/* A new leader of Apache Kafka may serve Fetch with an old high watermark.  It serves ListOffsets
 * only when it knows the true end (KIP-207). */
static void confirm_deletion(struct log_cursor *cursor)
{
    struct offset_range log;
    if (!partition_list_range(cursor->admin, cursor->partition, &log)) {
        cursor->state = LOG_CURSOR_FAILED;
    } else if (cursor->next_offset < log.start || cursor->next_offset >= log.end) {
        cursor->state = LOG_CURSOR_DELETED;
    }
}

static void fetch(struct log_cursor *cursor, struct leaders_wait wait)
{
    const struct partition_set one = partition_set_of(&cursor->partition);
    const struct fetch_start start = {cursor->next_offset, cursor->fetch_bytes,
                                      cursor->may_lack_end ? cursor->end_offset : 0,
                                      cursor->reads_committed};
    log_cursor_close(cursor);
    struct partition_error error;
    fetch_batches(cursor->admin, &one, &start, wait, keep_response, cursor, &error);
    if (error.code == WIRE_ERROR_OFFSET_OUT_OF_RANGE) {
        confirm_deletion(cursor);
    } else if (!partition_check_error(cursor->admin, cursor->partition, error)) {
        cursor->state = LOG_CURSOR_FAILED;
    } else if (cursor->response == NULL) {
        cursor->next_offset = cursor->end_offset; /* compaction has removed the rest */
    }
}

/* ---- Steps ---- */

/* Takes the next batch of the response, or ends the cursor.  Returns false when a fetch is due. */
static bool take_batch(struct log_cursor *cursor)
{
    const struct wire_batch *batch = &cursor->records.batch;
    while (cursor->next_offset < cursor->end_offset && records_next_batch(&cursor->records)) {
        int64_t batch_end_offset = batch->base_offset + batch->last_offset_delta + 1;
        cursor->is_batch_aborted = transaction_walk_next(&cursor->aborted, batch);
        if (batch->base_offset >= cursor->end_offset) {
            cursor->next_offset = cursor->end_offset; /* compaction has removed the rest */
        } else if (batch_end_offset > cursor->next_offset) {
            cursor->batch_end_offset = MIN(batch_end_offset, cursor->end_offset);
            return true;
        }
    }
    if (cursor->records.error != NULL) {
        fail(cursor, cursor->records.error);
    } else if (cursor->next_offset >= cursor->end_offset) {
        cursor->state = LOG_CURSOR_COMPLETE;
    }
    return cursor->state != LOG_CURSOR_READING;
}

static void await_batch(struct log_cursor *cursor)
{
    const struct leaders_wait wait = leaders_long_wait(cursor->admin);
    do {
        fetch(cursor, wait);
        if (cursor->state != LOG_CURSOR_READING || take_batch(cursor)) {
            return;
        }
    } while (admin_refresh(cursor->admin, wait.deadline_ms));
    fail(cursor, "the leader does not serve this offset");
}

bool log_cursor_next_batch(struct log_cursor *cursor)
{
    if (cursor->state != LOG_CURSOR_READING) {
        return false;
    }
    cursor->next_offset = cursor->batch_end_offset;
    if (!take_batch(cursor)) {
        await_batch(cursor);
    }
    return cursor->state == LOG_CURSOR_READING;
}

bool log_cursor_next_in_batch(struct log_cursor *cursor)
{
    struct records *records = &cursor->records;
    if (cursor->state != LOG_CURSOR_READING) {
        return false;
    }
    while (records_next_in_batch(records) && records->offset < cursor->end_offset) {
        if (records->offset >= cursor->next_offset) {
            cursor->next_offset = records->offset + 1;
            return true;
        }
    }
    if (records->error != NULL) {
        fail(cursor, records->error);
    }
    return false;
}

const struct message *log_cursor_next(struct log_cursor *cursor)
{
    while (wire_batch_is_control(&cursor->records.batch) || cursor->is_batch_aborted ||
           !log_cursor_next_in_batch(cursor)) {
        if (!log_cursor_next_batch(cursor)) {
            return NULL;
        }
    }
    records_decode(&cursor->records);
    return &cursor->records.message;
}

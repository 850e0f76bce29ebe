/* SPDX-License-Identifier: Apache-2.0
 *
 * sender.c -- appends the jobs of a redrive, one batch at a time and each under an intent.
 *
 * Each batch has a new producer epoch and the sequence 0.  So it depends on no earlier batch, and
 * a leader deals its records out to several workers, as it does with the brokers' own batches.
 */
#include "base/array.h"
#include "redrive/run.h"
#include "wire/init_producer_id.h"
#include "wire/produce.h"

#define INIT_PRODUCER_ID_VERSION 4
#define PRODUCE_VERSION 9
#define BATCH_JOBS_MAX 1000
#define BATCH_BYTES (512 << 10)

/* ---- Intents ---- */

static void move_place(struct run *run, int64_t offset)
{
    run->place.offset = max_i64(run->place.offset, offset);
    run->place.intent = (struct run_intent){0};
}

/* Returns NULL also in a copy of the cluster, where the producer id may be another client's. */
static struct run_partition *target_of_intent(const struct run *run)
{
    const struct run_intent *intent = &run->place.intent;
    struct run_topic *topic;
    size_t position = 0;
    while (intent->end_offset > 0 && (topic = map_next(&run->topics, &position)) != NULL) {
        if (intent->partition < topic->count &&
            uuid_equal(&topic->partitions->topic_id, &intent->topic_id)) {
            return &topic->partitions[intent->partition];
        }
    }
    return NULL;
}

/* A leader forgets a producer after a day, but the log still has the batch. */
bool run_search_intent(struct run *run)
{
    struct run_intent *intent = &run->place.intent;
    struct run_partition *target = target_of_intent(run);
    const struct wire_batch *batch = &run->letter_reader.batch;
    if (target == NULL) { /* the intent stays, because this user may only lack a right */
        return true;
    }
    if (!run_list_range(run, target)) {
        return false;
    }
    while (!run->host->is_over(run->host->context)) {
        enum run_read read = run_read_batch(run, &run->letter_reader, target, intent->search_offset,
                                            target->end_offset);
        if (read != RUN_READ_FOUND) {
            return read == RUN_READ_NONE;
        }
        if (batch->producer_id == intent->producer_id && batch->producer_epoch == intent->epoch) {
            move_place(run, intent->end_offset);
            return true;
        }
        intent->search_offset = run_batch_end(batch);
        if (run_is_commit_due(run) && !run_commit(run)) {
            return false;
        }
    }
    run->result->has_more = true;
    return true;
}

static bool take_producer_id(struct run *run)
{
    const struct init_producer_id_request request = {
        .transactional_id = wire_string_from(NULL), .producer_id = -1, .producer_epoch = -1};
    struct init_producer_id_response response;
    int64_t deadline_ms = 0;
    do {
        if (RUN_CALL(run, (struct redrive_route){0}, init_producer_id, INIT_PRODUCER_ID, &request,
                     &response)) {
            run->error = response.error_code;
            run->producer_id = response.producer_id;
        }
    } while (run_retries(run, &deadline_ms));
    if (run->error == WIRE_ERROR_CLUSTER_AUTHORIZATION_FAILED) {
        run->error = WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED; /* Write on any topic suffices */
    }
    run->epoch = 0;
    return run_check(run, run->target->topic);
}

static bool commit_intent(struct run *run, const struct run_job *jobs, size_t count)
{
    struct run_partition *target = run->target;
    move_place(run, jobs->letter_offset);
    if (((run->epoch == 0 || run->epoch == INT16_MAX) && !take_producer_id(run)) ||
        (target->end_offset < 0 && !run_list_range(run, target))) {
        return false;
    }
    run->place.intent = (struct run_intent){.end_offset = jobs[count - 1].letter_offset + 1,
                                            .producer_id = run->producer_id,
                                            .epoch = ++run->epoch,
                                            .search_offset = target->end_offset,
                                            .partition = target->index,
                                            .topic_id = target->topic_id};
    return run_commit(run);
}

/* ---- One batch ---- */

static struct buf *build_batch(const struct run *run, const struct run_job *jobs, size_t count,
                               enum wire_compression compression)
{
    struct wire_batch_writer batch;
    wire_batch_writer_begin(&batch, run->host->wall_ms());
    for (size_t i = 0; i < count; i++) {
        wire_batch_writer_add_record(&batch, &jobs[i].record, NULL, 0);
    }
    wire_batch_writer_set_producer(&batch, run->place.intent.producer_id,
                                   (int16_t)run->place.intent.epoch, 0);
    return wire_batch_writer_compress(&batch, compression);
}

static bool is_about_records(enum wire_error error)
{
    return error == WIRE_ERROR_MESSAGE_TOO_LARGE || error == WIRE_ERROR_RECORD_LIST_TOO_LARGE ||
           error == WIRE_ERROR_INVALID_RECORD;
}

/* Takes over the batch, and sets run->error.  Returns the leader's words.  Sets *is_in_doubt when
 * a try may have reached the log. */
static struct wire_string produce(struct run *run, struct buf *batch, bool *is_in_doubt)
{
    struct run_partition *target = run->target;
    struct produce_request_partition_produce_data row = {
        target->index, {.data = batch->data, .length = (int32_t)batch->length_bytes}};
    struct produce_request_topic_produce_data topic = {
        .name = wire_string_from(target->topic), .partition_data = &row, .partition_data_count = 1};
    const struct produce_request request = {.transactional_id = wire_string_from(NULL),
                                            .acks = -1,
                                            .timeout_ms = run->host->timeout_ms,
                                            .topic_data = &topic,
                                            .topic_data_count = 1};
    struct produce_response response;
    struct wire_string words;
    int64_t deadline_ms = 0;
    do {
        words = wire_string_from(NULL);
        if (RUN_CALL(run, run_leader_of(target), produce, PRODUCE, &request, &response) &&
            response.responses_count == 1 && response.responses->partition_responses_count == 1) {
            run->error = response.responses->partition_responses->error_code;
            words = response.responses->partition_responses->error_message;
            target->end_offset =
                max_i64(target->end_offset, response.responses->partition_responses->base_offset);
        }
        *is_in_doubt |= !is_about_records(run->error) &&
                        run->error != WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED &&
                        run->error != WIRE_ERROR_POLICY_VIOLATION;
    } while (run_retries(run, &deadline_ms));
    buf_release(batch);
    return words.length > 0 ? words : wire_string_from(wire_error_text(run->error));
}

/* The intent stays open after a failure that leaves the batch in doubt. */
static bool send_batch(struct run *run, const struct run_job *jobs, size_t count)
{
    bool is_in_doubt = target_of_intent(run) == run->target;
    run->place.intent.end_offset = jobs[count - 1].letter_offset + 1;
    if (!(is_in_doubt ? run_commit(run) : commit_intent(run, jobs, count))) {
        return false;
    }
    struct wire_string words =
        produce(run, build_batch(run, jobs, count, run->compression), &is_in_doubt);
    if (run->error == WIRE_ERROR_MESSAGE_TOO_LARGE && count == 1 &&
        run->compression != WIRE_COMPRESSION_GZIP) {
        /* The copy in an older letter has lost its compression.  Every client reads gzip. */
        words = produce(run, build_batch(run, jobs, count, WIRE_COMPRESSION_GZIP), &is_in_doubt);
    }
    if (run->error == WIRE_ERROR_NONE) {
        run->result->sent += (long long)count;
        move_place(run, jobs[count - 1].letter_offset + 1);
        return true;
    }
    run_fail(run, run->error, "%s-%d: %.*s", run->target->topic, run->target->index,
             (int)words.length, words.data);
    run->result->may_skip = is_about_records(run->error);
    if (run->result->may_skip || !is_in_doubt) {
        move_place(run, jobs->letter_offset);
    }
    return false;
}

/* ---- The waiting jobs ---- */

/* Halves a refused batch until one letter is to blame. */
bool run_send_jobs(struct run *run, int64_t end_offset)
{
    const struct run_job *next = run->jobs;
    size_t left = run->job_count;
    run->job_count = 0;
    for (size_t count = left; left > 0;) {
        if (!send_batch(run, next, count)) {
            if (run->result->may_skip && count > 1) {
                count /= 2;
                continue;
            }
            if (!run_pass_failed(run, next->letter_offset)) {
                return false;
            }
        }
        next += count;
        left -= count;
        count = 2 * count < left ? 2 * count : left;
    }
    arena_reset(&run->job_bytes);
    move_place(run, end_offset);
    return true;
}

static void keep_bytes(struct run *run, struct wire_bytes *bytes)
{
    if (bytes->length > 0) {
        size_t length = (size_t)bytes->length;
        bytes->data = memcpy(arena_allocate(&run->job_bytes, length), bytes->data, length);
    }
}

bool run_add_job(struct run *run, struct run_partition *target, const struct wire_record *job,
                 enum wire_compression compression)
{
    int64_t letter_offset = run->letter_reader.offset;
    bool fits = target == run->target && compression == run->compression &&
                run->job_count < BATCH_JOBS_MAX &&
                run->job_bytes.used_bytes + (size_t)job->encoded.length <= BATCH_BYTES;
    if (run->job_count > 0 && !fits && !run_send_jobs(run, letter_offset)) {
        return false;
    }
    run->target = target;
    run->compression = compression;
    array_reserve(run->jobs, run->job_capacity, run->job_count + 1);
    struct run_job *added = &run->jobs[run->job_count++];
    *added = (struct run_job){letter_offset, *job};
    added->record.encoded = (struct wire_bytes){0};
    keep_bytes(run, &added->record.key);
    keep_bytes(run, &added->record.value);
    keep_bytes(run, &added->record.headers);
    return true;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * redrive.c -- walks the partitions of a dead-letter topic; see redrive.h.
 */
#include "base/memory.h"
#include "redrive/names.h"
#include "redrive/run.h"

#include <stdio.h>

#define LETTER_FETCH_BYTES (1 << 20)
#define JOB_FETCH_BYTES (128 << 10)
#define JOB_KEPT_BYTES (32 << 20)
#define DECODED_BYTES_MAX (64 << 20)

/* Takes the first letter from *offset on, and moves the offset behind it. */
static bool step(struct run *run, int64_t *offset, int64_t end_offset)
{
    struct run_reader *reader = &run->letter_reader;
    enum run_read read = run_read_record(run, reader, run->letters, *offset, end_offset);
    if (read == RUN_READ_NONE) {
        *offset = end_offset;
    } else if (read == RUN_READ_FOUND) {
        if (!run_take_letter(run)) {
            return false;
        }
        *offset = reader->offset + 1;
    } else if ((*offset < run->place.offset && run->result->may_skip) ||
               run_pass_failed(run, *offset)) {
        *offset = run_batch_end(&reader->batch);
    } else {
        return false;
    }
    return true;
}

/* Takes a range of letters, and leaves the place where it is. */
static bool read_whole(struct run *run, int64_t offset, int64_t end_offset)
{
    while (offset < end_offset) {
        if (!step(run, &offset, end_offset) || (run_is_commit_due(run) && !run_commit(run))) {
            return false;
        }
    }
    return true;
}

/* The letters of an intent must form the same batch again, whatever the count allows. */
static bool resume(struct run *run)
{
    int64_t end_offset = run->order->is_dry_run ? 0 : run->place.intent.end_offset;
    return read_whole(run, run->place.recent_offset, run->place.offset) &&
           read_whole(run, run->place.offset, end_offset) && run_send_jobs(run, end_offset);
}

static bool should_end(const struct run *run)
{
    return run->result->sent + (long long)run->job_count >= run->order->count_max ||
           run->host->is_over(run->host->context);
}

/* Sends the jobs before a letter that has failed. */
static void send_before_failure(struct run *run, int64_t offset)
{
    const struct redrive_result failure = *run->result;
    if (run->job_count > 0 && run_send_jobs(run, offset)) {
        run_fail(run, failure.error, "%s", failure.problem);
        run->result->may_skip = failure.may_skip;
    }
}

static bool send_letters(struct run *run)
{
    int64_t offset = run->place.offset;
    int64_t end_offset = run->letters->end_offset;
    while (offset < end_offset && !should_end(run)) {
        if (!step(run, &offset, end_offset)) {
            send_before_failure(run, offset);
            return false;
        }
        if (run_is_commit_due(run) && !(run_send_jobs(run, offset) && run_commit(run))) {
            return false;
        }
    }
    run->result->has_more = offset < end_offset;
    return run_send_jobs(run, offset);
}

static bool redrive_partition(struct run *run)
{
    if (!run_load_place(run)) {
        return false;
    }
    if (run->place.offset == run->letters->end_offset) {
        return run_commit(run); /* older brokers let the place expire */
    }
    run_forget_letters(run);
    run->result->has_more = should_end(run);
    bool is_good =
        run_search_intent(run) && (run->result->has_more || (resume(run) && send_letters(run)));
    return run_commit(run) && is_good;
}

static struct run *make_run(const struct redrive_host *host, const struct redrive_order *order,
                            struct redrive_result *result)
{
    struct run *run = memory_allocate_zeroed(sizeof *run);
    run->host = host;
    run->order = order;
    run->result = result;
    run->letter_reader.fetch_bytes = LETTER_FETCH_BYTES;
    run->job_reader.fetch_bytes = JOB_FETCH_BYTES;
    run->job_reader.kept_bytes_max = JOB_KEPT_BYTES;
    arena_init(&run->arena, SIZE_MAX / 2);
    arena_init(&run->job_bytes, SIZE_MAX / 2);
    arena_init(&run->decoded, DECODED_BYTES_MAX);
    map_init(&run->topics);
    map_init(&run->recent_by_hash);
    wire_writer_init(&run->request, 0);
    wire_writer_init(&run->letter_headers, 0);
    wire_writer_init(&run->job_headers, 0);
    size_t size = strlen(order->queue) + sizeof REDRIVE_GROUP_SUFFIX;
    char *group = arena_allocate(&run->arena, size);
    snprintf(group, size, "%s" REDRIVE_GROUP_SUFFIX, order->queue);
    run->group = group;
    return run;
}

static void free_run(struct run *run)
{
    run_reader_free(&run->letter_reader);
    run_reader_free(&run->job_reader);
    map_free(&run->topics);
    map_free(&run->recent_by_hash);
    arena_free(&run->arena);
    arena_free(&run->job_bytes);
    arena_free(&run->decoded);
    wire_writer_free(&run->request);
    wire_writer_free(&run->letter_headers);
    wire_writer_free(&run->job_headers);
    buf_release(run->frame);
    memory_free(run->jobs);
    memory_free(run);
}

static bool redrive_queue(struct run *run)
{
    if (strlen(run->group) > INT16_MAX) {
        return run_fail(run, WIRE_ERROR_INVALID_GROUP_ID, "the name of the queue is too long");
    }
    const char *name = NULL;
    if (!run_find_letter_topic(run, &name)) {
        return false;
    }
    if (*name == 0 && !run_is_peek(run)) {
        return run_release_parked(run);
    }
    struct run_topic *letters = run_load_queue(run, name);
    bool is_good = letters != NULL && (run->order->is_dry_run || run_join(run));
    for (int32_t i = 0; is_good && i < letters->count && !run->result->has_more; i++) {
        run->letters = &letters->partitions[i];
        is_good = run->letters->end_offset == 0 || redrive_partition(run);
    }
    run_leave(run);
    return is_good;
}

bool redrive_run(const struct redrive_host *host, const struct redrive_order *order,
                 struct redrive_result *result)
{
    *result = (struct redrive_result){0};
    struct run *run = make_run(host, order, result);
    bool is_good = redrive_queue(run);
    free_run(run);
    return is_good;
}

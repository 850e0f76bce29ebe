/* SPDX-License-Identifier: Apache-2.0
 *
 * scrub.c -- see scrub.h.
 *
 * Each step is one io_work, which gets copies of all it needs and opens the file by itself.  Back
 * on the shard, the result is dropped if the log was truncated or the segment left the table
 * meanwhile.
 *
 * A damaged place is read twice: bytes that are right the second time are not damaged on the
 * medium.
 */
#include "log/scrub.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "log/control_log.h"
#include "log/state.h"
#include "log/stream.h"
#include "log/term_spans.h"
#include "log/verify.h"
#include "log/window.h"
#include "log/works.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

struct step {
    struct log_scrub *scrub;
    enum log_scrub_state state;
    char *path;
    uint64_t truncations; /* truncation count of the log when the step began */
    uint64_t control_log_length;
    uint64_t bytes_max;
    uint64_t position; /* SEGMENTS: present position; advances with each good batch */
    uint64_t offset;
    uint64_t end; /* end of the durable data */
    struct log_term_spans terms;
    uint64_t bytes_read;
    const char *problem;
    int result;
};

/* ---- On the worker ---- */

/* Returns 0 when a good batch is at the step's position, -EBADMSG when not, or another errno. */
static int check_batch(struct step *step, struct log_window *window, struct wire_batch *head)
{
    require(step->position < step->end);
    int is_whole = log_window_batch(window, step->position, head);
    if (is_whole < 0) {
        step->problem = strerror(-is_whole);
        return is_whole;
    }
    step->problem = log_verify_batch(is_whole, head, step->offset,
                                     log_term_spans_at(&step->terms, step->offset));
    return step->problem == NULL ? 0 : -EBADMSG;
}

static void read_segment(struct step *step, const struct io_file *file)
{
    require(step->position <= step->end);
    struct log_window window;
    log_window_init(&window, file, step->end);
    uint64_t begin = step->position;
    while (step->position < step->end && step->position - begin < step->bytes_max) {
        struct wire_batch head;
        step->result = check_batch(step, &window, &head);
        if (step->result != 0) {
            log_window_forget(&window);
            step->result = check_batch(step, &window, &head);
        }
        if (step->result != 0) {
            break;
        }
        step->position += head.total_bytes;
        step->offset = log_scan_end_offset(&head);
    }
    step->bytes_read = step->position - begin;
    log_window_free(&window);
}

static int check_control_log(struct step *step, struct log_window *window)
{
    require(step->control_log_length >= CONTROL_LOG_RECORDS_AT);
    const uint8_t *data;
    struct control_log_state state;
    log_window_forget(window);
    int result = log_window_show(window, 0, (size_t)step->control_log_length, &data);
    if (result != 0) {
        step->problem = strerror(-result);
        return result;
    }
    result = control_log_replay(data, (size_t)step->control_log_length, &state);
    step->problem = state.problem;
    step->position = state.problem_position;
    if (result == 0 && state.valid_length < step->control_log_length) {
        step->problem = "the last durable record is damaged";
        step->position = state.valid_length;
        result = -EBADMSG;
    }
    control_log_state_free(&state);
    return result;
}

static void read_control_log(struct step *step, const struct io_file *file)
{
    require(step->state == LOG_SCRUB_CONTROL_LOG);
    struct log_window window;
    log_window_init(&window, file, step->control_log_length);
    step->result = check_control_log(step, &window);
    if (step->result != 0) {
        step->result = check_control_log(step, &window);
    }
    step->bytes_read = step->control_log_length;
    log_window_free(&window);
}

static void step_run(struct io_work *work)
{
    struct log_scrub *scrub = container_of(work, struct log_scrub, work);
    struct step *step = scrub->private_state;
    require(step != NULL && step->state < LOG_SCRUB_END);
    if (step->state == LOG_SCRUB_SNAPSHOT) {
        step->result = log_snapshot_verify(step->path, &step->bytes_read);
        return;
    }
    struct io_file *file;
    step->result = io_file_open(&file, step->path, IO_OPEN_READ_MEDIUM);
    step->problem = step->result == 0 ? NULL : strerror(-step->result);
    if (step->result == -ENOENT) {
        step->problem = "the file is gone";
        step->result = -EBADMSG;
    }
    if (step->result != 0) {
        return;
    }
    if (step->state == LOG_SCRUB_SEGMENTS) {
        read_segment(step, file);
    } else {
        read_control_log(step, file);
    }
    io_file_release(file);
}

/* ---- Back on the shard ---- */

/* Drops the reference to the segment that is being read.  find_segment() begins that segment again,
 * unless the caller raises next_base. */
static void release_segment(struct log_scrub *scrub)
{
    if (scrub->segment != NULL) {
        scrub->next_base = scrub->segment->base_offset;
        log_segment_release(scrub->segment);
        scrub->segment = NULL;
    }
}

static bool is_damage(int result)
{
    return result == -EBADMSG || result == -EIO;
}

/* Returns true when the file has changed during the step, as after a truncation.  The step may then
 * have read bytes that only look damaged, so its result does not count. */
static bool is_outdated(const struct step *step)
{
    require(step->scrub->log != NULL);
    const struct log_scrub *scrub = step->scrub;
    const struct log *log = scrub->log;
    if (step->state == LOG_SCRUB_SEGMENTS) {
        return step->truncations != log->truncations ||
               log_find_segment(log, scrub->segment->base_offset) != scrub->segment;
    }
    return step->state == LOG_SCRUB_CONTROL_LOG &&
           step->control_log_length != log->control_log.durable_length;
}

/* Moves the scrub behind a good step: on in its segment, to the next segment, or to the next kind
 * of file. */
static void advance(struct step *step)
{
    require(step->result == 0 || step->state == LOG_SCRUB_SNAPSHOT);
    struct log_scrub *scrub = step->scrub;
    if (step->state != LOG_SCRUB_SEGMENTS) {
        scrub->state++;
        return;
    }
    scrub->position = step->position;
    scrub->offset = step->offset;
    bool is_closed = scrub->segment != log_active(scrub->log);
    ensure(scrub->position <= scrub->segment->size_bytes);
    if (is_closed && scrub->position == scrub->segment->size_bytes) {
        release_segment(scrub);
        scrub->next_base++;
    } else if (!is_closed && scrub->position == step->end) {
        release_segment(scrub);
        scrub->state = LOG_SCRUB_CONTROL_LOG;
    }
}

/* Returns the result that the host is given. */
static int judge(struct step *step)
{
    struct log_scrub *scrub = step->scrub;
    if (is_outdated(step)) {
        release_segment(scrub); /* begins the segment again if the table still has it */
        return 0;
    }
    if (step->state == LOG_SCRUB_SNAPSHOT) {
        bool is_missing = step->result == -ENOENT && scrub->log->history.first_index > 1;
        scrub->snapshot_is_damaged = is_missing || is_damage(step->result);
        advance(step);
        return 0;
    }
    if (step->result == 0) {
        advance(step);
    } else if (is_damage(step->result)) {
        ensure(step->problem != NULL);
        trace_error("%s: position %" PRIu64 ": scrubbing found damage: %s", step->path,
                    step->position, step->problem);
        scrub->state = LOG_SCRUB_END;
    }
    return step->result;
}

static void step_done(struct io_work *work)
{
    struct log_scrub *scrub = container_of(work, struct log_scrub, work);
    struct step *step = scrub->private_state;
    require(step != NULL && step->scrub == scrub);
    ensure(scrub->log->works > 0);
    int result = judge(step);
    scrub->bytes_read = step->bytes_read;
    scrub->private_state = NULL;
    scrub->log->works--;
    scrub->log = NULL;
    log_term_spans_free(&step->terms);
    memory_free(step->path);
    memory_free(step);
    scrub->done(scrub, result);
}

/* ---- Beginning a step ---- */

/* Returns the segment to read: the present one, or the first one from next_base on. */
static struct log_segment *find_segment(const struct log *log, struct log_scrub *scrub)
{
    if (scrub->segment != NULL &&
        log_find_segment(log, scrub->segment->base_offset) == scrub->segment &&
        scrub->position <= log_segment_saved_bytes(log, scrub->segment)) {
        ensure(scrub->position <= scrub->segment->size_bytes);
        return scrub->segment;
    }
    release_segment(scrub);
    size_t place = 0;
    while (place + 1 < log->segment_count && log->segments[place]->base_offset < scrub->next_base) {
        place++;
    }
    scrub->segment = log_segment_reference(log->segments[place]);
    scrub->position = 0;
    scrub->offset = scrub->segment->base_offset;
    return scrub->segment;
}

/* Gives the step the path and the range of the next bytes to read. */
static void prepare_segment_step(struct log *log, struct log_scrub *scrub, struct step *step)
{
    struct log_segment *segment = find_segment(log, scrub);
    step->path = log_segment_path(log->directory, segment->base_offset, LOG_SEGMENT_SUFFIX);
    step->position = scrub->position;
    step->offset = scrub->offset;
    step->end = log_segment_saved_bytes(log, segment);
    log_term_spans_copy(&step->terms, &log->history, step->offset);
    ensure(step->position <= step->end);
    if (step->position == step->end) {
        /* The segment has no durable data, and perhaps no file: go on with the control log. */
        release_segment(scrub);
        step->state = LOG_SCRUB_CONTROL_LOG;
        scrub->state = LOG_SCRUB_CONTROL_LOG;
        memory_free(step->path);
        step->path = NULL;
    }
}

bool log_scrub_skip(const struct log *log, struct log_scrub *scrub, uint64_t bytes)
{
    require(scrub->segment == NULL && scrub->state == LOG_SCRUB_SEGMENTS);
    size_t place = 0;
    while (place + 1 < log->segment_count && log->segments[place]->size_bytes <= bytes) {
        bytes -= log->segments[place++]->size_bytes;
    }
    scrub->next_base = log->segments[place]->base_offset;
    return place > 0;
}

void log_scrub_step(struct log *log, struct log_scrub *scrub, uint64_t bytes_max)
{
    require(bytes_max > 0);
    require(scrub->private_state == NULL && scrub->state < LOG_SCRUB_END && scrub->done != NULL);
    struct step *step = memory_allocate_zeroed(sizeof *step);
    step->scrub = scrub;
    step->state = scrub->state;
    step->truncations = log->truncations;
    step->bytes_max = bytes_max;
    step->control_log_length = log->control_log.durable_length;
    if (step->state == LOG_SCRUB_SEGMENTS) {
        prepare_segment_step(log, scrub, step);
    }
    if (step->path == NULL) {
        step->path = step->state == LOG_SCRUB_CONTROL_LOG
                         ? log_path(log->directory, CONTROL_LOG_NAME)
                         : memory_duplicate_string(log->directory);
    }
    scrub->log = log;
    scrub->private_state = step;
    log->works++;
    scrub->work = (struct io_work){.run = step_run, .done = step_done};
    list_node_init(&scrub->work.node);
    io_work_submit(log->stream->loop, &scrub->work);
}

void log_scrub_end(struct log_scrub *scrub)
{
    require(scrub->private_state == NULL);
    release_segment(scrub);
}

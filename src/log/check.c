/* SPDX-License-Identifier: Apache-2.0
 *
 * check.c -- see check.h.
 */
#include "log/check.h"

#include "base/assert.h"
#include "base/memory.h"
#include "log/stream.h"
#include "log/term_spans.h"
#include "log/verify.h"
#include "log/window.h"

#include <errno.h>
#include <string.h>

/* A work checks at least one batch and little more than this, because other works wait behind it.
 */
#define CHECK_BYTES_MAX (1u << 20)
/* A consumer that fetches less is not worth reading ahead for. */
#define AHEAD_FETCH_BYTES_MIN (64u << 10)

struct log_check {
    struct io_work work;
    struct log *log;
    struct log_segment *segment; /* a reference; the work reads only fields that do not change */
    struct io_file *file;        /* a reference */
    struct log_part part;        /* position and offset advance with each good batch */
    uint64_t begin;
    uint64_t truncations;
    struct log_term_spans terms;
    bool has_empty_batches;
    const char *problem;
    struct log_wait *wait; /* NULL: the check runs ahead */
    struct list joined;    /* struct log_wait */
    int result;
};

static void check_run(struct io_work *work)
{
    struct log_check *check = container_of(work, struct log_check, work);
    struct log_part *part = &check->part;
    struct log_window window;
    log_window_init(&window, check->file, part->end);
    while (part->position < part->end && part->position - check->begin < CHECK_BYTES_MAX) {
        struct wire_batch head;
        int is_whole = log_window_check_batch(&window, part->position, &head);
        check->result = is_whole < 0 ? is_whole : 0;
        if (is_whole < 0) {
            check->problem = strerror(-is_whole);
            break;
        }
        check->problem = log_verify_batch(is_whole, &head, part->offset,
                                          log_term_spans_at(&check->terms, part->offset));
        if (check->problem != NULL) {
            check->result = -EBADMSG;
            break;
        }
        check->has_empty_batches = check->has_empty_batches || head.record_count == 0;
        part->position += head.total_bytes;
        part->offset = log_scan_end_offset(&head);
    }
    log_window_free(&window);
}

/* Records the batches that were good. */
static void remember(const struct log_check *check)
{
    const struct log_part *part = &check->part;
    ensure(part->position >= check->begin && part->position <= part->end);
    ensure(check->result != 0 || part->position > check->begin);
    ensure((check->result != 0) == (check->problem != NULL));
    struct log_checked *checked = &check->segment->checked;
    if (part->position > check->begin) {
        log_checked_add(checked, check->begin, part->position, io_now_ns(check->log->stream->loop));
    }
    checked->next_position = check->result == 0 ? part->position : 0;
    checked->next_offset = part->offset;
    check->segment->has_empty_batches |= check->has_empty_batches;
}

static void report(const struct log_check *check, struct log_wait *wait)
{
    wait->checked.to = check->part.position;
    wait->checked.offset = check->part.offset;
    wait->result = check->result;
    if (check->result != 0) {
        log_segment_log_failure(check->segment, check->log->directory, check->part.position,
                                check->problem);
    }
}

static void check_done(struct io_work *work)
{
    struct log_check *check = container_of(work, struct log_check, work);
    bool is_valid = check->truncations == check->log->truncations;
    if (is_valid) {
        remember(check);
    }
    if (check->wait != NULL && is_valid) {
        report(check, check->wait);
    } else if (check->wait != NULL) {
        check->wait->checked.segment = 0;
    } else if (check->segment->checked.ahead == check) {
        check->segment->checked.ahead = NULL;
    }
    ensure(check->log->works > 0);
    check->log->works--;
    log_segment_release(check->segment);
    io_file_release(check->file);
    log_term_spans_free(&check->terms);
    struct list_node *node;
    while ((node = list_take_first(&check->joined)) != NULL) {
        struct log_wait *wait = container_of(node, struct log_wait, node);
        wait->resume(wait);
    }
    memory_free(check);
}

static struct log_check *check_begin(struct log *log, struct log_segment *segment,
                                     const struct log_part *part)
{
    require(segment->file != NULL && part->position < part->end);
    require(part->end <= segment->size_bytes);
    struct log_check *check = memory_allocate_zeroed(sizeof *check);
    check->log = log;
    check->segment = log_segment_reference(segment);
    check->file = io_file_reference(segment->file);
    check->part = *part;
    check->begin = part->position;
    check->truncations = log->truncations;
    list_init(&check->joined);
    log_term_spans_copy(&check->terms, &log->history, part->offset);
    log->works++;
    check->work = (struct io_work){.run = check_run, .done = check_done};
    list_node_init(&check->work.node);
    io_work_submit(log->stream->loop, &check->work);
    return check;
}

static void join(struct log_check *check, struct log_wait *wait)
{
    require(wait->resume != NULL);
    wait->result = 0;
    list_append(&check->joined, &wait->node);
}

void log_check(struct log *log, struct log_segment *segment, const struct log_part *part,
               struct log_wait *wait)
{
    struct log_check *check = check_begin(log, segment, part);
    check->wait = wait;
    join(check, wait);
}

void log_check_ahead(struct log *log, struct log_segment *segment, const struct log_part *fetched)
{
    struct log_checked *checked = &segment->checked;
    uint64_t length = fetched->end - fetched->position;
    struct log_part next = {.position = checked->next_position,
                            .end = log_segment_saved_bytes(log, segment),
                            .offset = checked->next_offset};
    bool is_near = next.position >= fetched->end && next.position <= fetched->end + length;
    if (length >= AHEAD_FETCH_BYTES_MIN && checked->ahead == NULL && is_near &&
        next.position < next.end &&
        log_checked_end(checked, next.position, segment->size_bytes,
                        io_now_ns(log->stream->loop)) == next.position) {
        checked->ahead = check_begin(log, segment, &next);
    }
}

bool log_check_join(struct log_segment *segment, const struct log_part *part, struct log_wait *wait)
{
    struct log_check *ahead = segment->checked.ahead;
    if (ahead == NULL || ahead->begin < part->position || ahead->begin >= part->end) {
        return false;
    }
    join(ahead, wait);
    return true;
}

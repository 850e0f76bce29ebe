/* SPDX-License-Identifier: Apache-2.0
 *
 * save_index.c -- see save_index.h.
 */
#include "log/save_index.h"

#include "base/memory.h"
#include "log/load.h"
#include "log/stream.h"
#include "log/works.h"

struct loading {
    struct log_wait wait;
    struct log *log;
    struct log_segment *segment; /* a reference */
};

/* The file describes the segment as it was before a batch that the snapshot covers.  All batches
 * before that one are durable and committed, so no crash or truncation makes the file wrong. */
static void save_beginning(struct log *log, const struct log_segment *segment)
{
    const struct log_index_entry *end =
        log_index_floor(&segment->index, log_offset_after(log, log->snapshot_index));
    if (end == NULL || end->position == 0 || segment->index.covered_from > 0) {
        return;
    }
    struct log_segment beginning = {
        .base_offset = segment->base_offset,
        .end_offset = end->offset,
        .size_bytes = end->position,
        .max_timestamp = end->max_timestamp_before,
        .max_timestamp_offset = end->max_timestamp_offset_before,
        .index = segment->index,
    };
    log_index_truncate(&beginning.index, end->position);
    log_work_write_index(log, &beginning);
}

static void loaded(struct log_wait *wait)
{
    struct loading *loading = container_of(wait, struct loading, wait);
    if (wait->result != 0) {
        loading->segment->index_is_unsaved = false; /* a reader or the next opening tries again */
    } else if (loading->segment == log_active(loading->log)) {
        save_beginning(loading->log, loading->segment);
    } else {
        log_note_saved(loading->log);
    }
    log_segment_release(loading->segment);
    memory_free(loading);
}

void log_load_to_save_index(struct log *log, struct log_segment *segment)
{
    list_for_each(&segment->waiters, node)
    {
        if (container_of(node, struct log_wait, node)->resume == loaded) {
            return;
        }
    }
    struct loading *loading = memory_allocate(sizeof *loading);
    *loading = (struct loading){
        .wait.resume = loaded, .log = log, .segment = log_segment_reference(segment)};
    log_segment_load(log, segment, &loading->wait);
}

void log_shorten_opening(struct log *log)
{
    struct log_segment *active = log_active(log);
    log_submit_want_checkpoint(log);
    if (active->index.covered_from > 0) {
        log_load_to_save_index(log, active);
    } else {
        save_beginning(log, active);
    }
}

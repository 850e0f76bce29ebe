/* SPDX-License-Identifier: Apache-2.0
 *
 * compact_pass.h -- the part of a compaction that runs on the worker thread.  It finds the newest
 * offset of each key in the dirty part, then rewrites the segments without obsolete records.
 *
 * A pass owns everything it works with: copies of the log's state at the start, its own open files,
 * and the segment that it writes.  It works in pieces, and the shard looks at it between two
 * pieces.
 *
 * When the keys do not fit in memory, the pass ends at the first record whose key does not fit.
 * Everything before that record is then compacted, and the rest stays dirty.
 *
 * Locality: the thread that runs the piece; never two at once.
 */
#ifndef LOG_COMPACTION_COMPACT_PASS_H
#define LOG_COMPACTION_COMPACT_PASS_H

#include "log/compaction/compact_aborted.h"
#include "log/compaction/compaction.h"
#include "log/compaction/key_table.h"
#include "log/segment.h"
#include "log/term_spans.h"
#include "log/window.h"

#define COMPACT_SUFFIX ".compacted" /* of a segment that a compaction writes */
#define COMPACT_GROUP_SEGMENTS_MAX 16

/* A closed segment, as it was when the pass began. */
struct compact_source {
    uint64_t base_offset;
    uint64_t end_offset;
    uint64_t size_bytes;
    struct io_file *file; /* NULL: not open */
};

/* Adjacent batches of which no record is left. */
struct compact_run {
    uint64_t base_offset;
    uint64_t end_offset; /* base_offset: none */
    int32_t leader_epoch;
};

enum compact_state {
    COMPACT_MAPPING, /* reading the keys of the dirty part */
    COMPACT_WRITING, /* rewriting a group of segments */
    /* The group is rewritten and synced, and the shard puts it in place; WRITING follows. */
    COMPACT_READY,
    /* The group had no obsolete record, so the shard skips it; WRITING follows. */
    COMPACT_UNCHANGED,
    COMPACT_FINISHED,
};

struct compact_pass {
    /* Input. */
    char *directory;
    struct compact_source *sources;
    size_t source_count;
    uint64_t *heads; /* ascending */
    size_t head_count;
    uint64_t *controls; /* offsets before which control entries stand, ascending */
    size_t control_count;
    struct log_term_spans terms; /* terms of the offsets in the sources */
    uint64_t dirty_offset;
    uint64_t end_offset;       /* moves down when the keys do not fit */
    uint64_t tombstone_offset; /* tombstones below this offset may be removed */
    uint64_t marker_offset;    /* the same for markers */
    struct compact_aborted aborted;
    uint64_t segment_bytes;
    uint64_t index_interval_bytes;

    enum compact_state state;
    struct key_table keys;
    size_t source;      /* the source being read */
    uint64_t position;  /* position in that source */
    uint64_t offset;    /* offset of the next batch */
    size_t group_first; /* first source of the group being rewritten */
    size_t group_end;

    struct log_window window; /* over the source */

    struct log_segment *made; /* the rewritten group; its file is open */
    uint8_t *unwritten;       /* end of the rewritten group, not written yet */
    size_t unwritten_length;
    size_t unwritten_capacity;
    struct compact_run run;
    bool is_changed;
    /* A batch with unreadable records was kept and may hold values of deleted keys. */
    bool has_unreadable;

    uint64_t bytes_read; /* total; piece_bytes counts the newest piece alone */
    uint64_t piece_bytes;
    uint64_t records_removed;
    uint64_t tombstones_removed;
};

/* Does one piece of work in state MAPPING or WRITING.  Returns 0, or a negative errno that ends the
 * pass.  May block. */
int compact_pass_work(struct compact_pass *pass);
/* Goes on after the shard has seen READY or UNCHANGED. */
void compact_pass_next_group(struct compact_pass *pass);
/* Frees everything and removes an unfinished segment.  May block. */
void compact_pass_free(struct compact_pass *pass);

/* Returns "<directory>/<20 digits>.compacted", which the caller frees. */
char *compact_path(const char *directory, uint64_t base_offset);

#endif

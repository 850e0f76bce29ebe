/* SPDX-License-Identifier: Apache-2.0
 *
 * schedule.h -- the waiting records of a delay topic's partition, in the memory of its leader.
 *
 * The owner scans the log and adds each record.  When records are due, it begins a round, commits
 * the progress, sends the round's records, and ends the round.  A schedule that begins with an open
 * progress collects the same round again.
 *
 * Does no I/O; time is an input.  Locality: the shard of the partition.
 */
#ifndef DELAY_SCHEDULE_H
#define DELAY_SCHEDULE_H

#include "delay/due.h"
#include "delay/progress.h"

struct delay_entry {
    uint64_t due_ms : DELAY_DUE_BITS;
    uint64_t size : 64 - DELAY_DUE_BITS; /* in units of schedule.c */
    int64_t offset;
};

_Static_assert(sizeof(struct delay_entry) == 16, "the manual states the memory of a record");

struct delay_entries {
    struct delay_entry *at;
    size_t count;
    size_t capacity;
};

/* The owner may read all fields, and sets progress.route. */
struct delay_schedule {
    struct delay_progress progress;
    int64_t scanned_offset;     /* the records below have been added */
    struct delay_entries heap;  /* by due time and offset */
    struct delay_entries round; /* the records of the open round, in any order */
    int64_t round_due_ms;       /* the earliest due time among these */
    size_t taken_count;         /* records that left the heap since oldest_offset was exact */
};

void delay_schedule_init(struct delay_schedule *schedule, const struct delay_progress *progress);
void delay_schedule_free(struct delay_schedule *schedule);

/* Returns the offset up to which the owner scans next; stable_offset: the end of what may be read.
 */
int64_t delay_schedule_scan_end(const struct delay_schedule *schedule, int64_t stable_offset);
/* Adds the next record of the scan, unless it has been forwarded.  No round may begin or end from
 * the choice of the scan's end until delay_schedule_scanned(). */
void delay_schedule_add(struct delay_schedule *schedule, int64_t offset, int64_t due_ms,
                        size_t size_bytes);
/* Notes that all records below the offset have been added. */
void delay_schedule_scanned(struct delay_schedule *schedule, int64_t offset);
/* Forgets the records below the log's start, apart from those of the open round. */
void delay_schedule_forget(struct delay_schedule *schedule, int64_t start_offset);
/* Returns true when the scan has come as far as that of the earlier leaders. */
bool delay_schedule_is_loaded(const struct delay_schedule *schedule);

/* Returns the earliest due time outside the round; INT64_MAX: no record waits. */
int64_t delay_schedule_next_ms(const struct delay_schedule *schedule);
/* Opens a round with the earliest records that are due: about bytes_max of them, and at least one.
 * Returns false when none is due.  The schedule is loaded and has no open round. */
bool delay_schedule_begin_round(struct delay_schedule *schedule, int64_t now_ms, size_t bytes_max);
/* Notes that the target has all records of the open round. */
void delay_schedule_end_round(struct delay_schedule *schedule);

#endif

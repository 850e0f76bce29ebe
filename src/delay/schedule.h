/* SPDX-License-Identifier: Apache-2.0
 *
 * schedule.h -- the waiting records of a delay topic's partition, in the memory of its leader.
 *
 * The owner scans the log and adds each record.  When records are due, it begins a round, commits
 * the progress, sends the round's records, and ends the round.  A schedule that begins with an open
 * progress collects the same round again.
 *
 * The owner may leave a partition of the target behind, and end the round without it.  The due
 * records for this stuck straggler are then held, until the owner releases it.
 *
 * Does no I/O; time is an input.  Locality: the shard of the partition.
 */
#ifndef DELAY_SCHEDULE_H
#define DELAY_SCHEDULE_H

#include "base/map.h"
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
    struct map held;            /* by partition: the due records for each stuck straggler */
    size_t held_count;          /* of all these records */
    size_t taken_count;         /* records that left the heap since oldest_offset was exact */
};

/* Copies the progress. */
void delay_schedule_init(struct delay_schedule *schedule, const struct delay_progress *progress);
void delay_schedule_free(struct delay_schedule *schedule);

/* Returns the offset up to which the owner scans next; stable_offset: the end of what may be read.
 */
int64_t delay_schedule_scan_end(const struct delay_schedule *schedule, int64_t stable_offset);
/* Adds the next record of the scan, unless it has been forwarded.  No round may begin or end from
 * the choice of the scan's end until delay_schedule_scanned().  partition: the record's among
 * progress.straggler_partition_count; any number while there are no stragglers. */
void delay_schedule_add(struct delay_schedule *schedule, int64_t offset, int64_t due_ms,
                        size_t size_bytes, int32_t partition);
/* Notes that all records below the offset have been added. */
void delay_schedule_scanned(struct delay_schedule *schedule, int64_t offset);
/* Forgets the records below the log's start, apart from those of the open round. */
void delay_schedule_forget(struct delay_schedule *schedule, int64_t start_offset);
/* Returns true when the scan has come as far as that of the earlier leaders. */
bool delay_schedule_is_loaded(const struct delay_schedule *schedule);

/* Returns the number of records that the target does not have yet. */
size_t delay_schedule_count(const struct delay_schedule *schedule);
/* Returns the earliest due time among these; INT64_MAX: there are none. */
int64_t delay_schedule_earliest_ms(const struct delay_schedule *schedule);
/* Returns the earliest due time of the records for later rounds; INT64_MAX: there are none. */
int64_t delay_schedule_next_ms(const struct delay_schedule *schedule);
/* Opens a round with the earliest records that are due: about bytes_max of them, and at least one.
 * Returns false when none is due.  The schedule is loaded and has no open round. */
bool delay_schedule_begin_round(struct delay_schedule *schedule, int64_t now_ms, size_t bytes_max);
/* Notes that the target has all records of the open round, apart from the held ones. */
void delay_schedule_end_round(struct delay_schedule *schedule);
/* Returns the records of the open round to the waiting ones.  Some may then arrive twice. */
void delay_schedule_cancel_round(struct delay_schedule *schedule);

/* ---- Stragglers ---- */

/* Makes a partition that has not confirmed its batch of the open round a stuck straggler.  Returns
 * false when the progress has no room for it. */
bool delay_schedule_leave_behind(struct delay_schedule *schedule, int32_t partition);
/* Holds a record of the open round for a stuck straggler, right before the round ends. */
void delay_schedule_hold(struct delay_schedule *schedule, int32_t partition,
                         struct delay_entry entry);
/* Returns the records of a stuck straggler's batch, in memory that the caller frees.  The schedule
 * is loaded and has no open round, as for the next function. */
struct delay_entries delay_schedule_stuck_batch(const struct delay_schedule *schedule,
                                                int32_t partition);
/* Lets a stuck straggler take part in rounds again.  has_batch: false sends the records of its
 * batch anew.  Returns the number of records that have arrived. */
size_t delay_schedule_release(struct delay_schedule *schedule, int32_t partition, bool has_batch);

#endif

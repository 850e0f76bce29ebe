/* SPDX-License-Identifier: Apache-2.0
 *
 * upkeep.h -- the regular work of a shard, at the end of each turn and by timers: fetches whose
 * partitions have new data, requests that wait for a change of the metadata, retention, compaction,
 * expired producers, and the producer ids that the shard hands out.
 *
 * A waiting request can only be fulfilled by a change during some turn.  So the shard checks at the
 * end of each turn, and needs no timer except for the request's deadline.
 *
 * Locality: one for each shard, used on that shard only.
 */
#ifndef BROKER_PARTITION_UPKEEP_H
#define BROKER_PARTITION_UPKEEP_H

#include "base/list.h"
#include "base/map.h"
#include "broker/partition/alive_mark.h"
#include "broker/partition/disk_room.h"
#include "broker/partition/partition_compaction.h"
#include "broker/state/age_clock.h"
#include "broker/state/line_limit.h"
#include "io/loop.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct fetch_part;
struct leader_calls;

/* Producer ids this shard may hand out without asking the controller (api/producer_ids.h). */
struct upkeep_producer_ids {
    int64_t next;
    int64_t end; /* next == end: none left */
    bool is_fetching;
    struct list waiting; /* requests that wait for a block */
};

struct upkeep {
    struct broker_shard *shard;
    struct io_turn_hook hook;
    struct list fetches;    /* fetch asks to check at the end of this turn */
    struct list conditions; /* see struct upkeep_condition */
    uint32_t held_requests; /* conditions among them that have not begun (request_dispatch.c) */
    bool is_starting;       /* requests of clients wait (controller/start_wait.h) */
    bool is_closing;
    int64_t started_ms;             /* wall clock */
    struct line_limit rewind_lines; /* api_offset_commit.c */
    struct io_timer retention;
    size_t retention_position;
    struct age_clock age_clock;
    struct alive_mark alive_mark; /* shard 0's */
    struct disk_room disk_room;
    struct partition_compactor compactor;
    struct upkeep_producer_ids producer_ids;
    struct leader_calls *leader_calls;
    struct line_limit txn_lines;
};

/* Call this once for each shard, when its replica manager exists, whose turn hook must run before
 * this one's. */
void upkeep_start(struct broker_shard *shard);
/* Returns the time by which the age of data is measured (age_clock.h). */
int64_t upkeep_age_time_ms(struct broker_shard *shard);
/* Returns the time for deletions by age, or 0 so that none happens.  0 is for a broker with an
 * empty disk that has joined others and can only rely on its own wall clock. */
int64_t upkeep_deletion_time_ms(struct broker_shard *shard);
/* Call this when no request and no partition is left. */
void upkeep_stop(struct broker_shard *shard);

/* Checks the ask again at the end of this turn. */
void upkeep_fetch_is_due(struct upkeep *upkeep, struct fetch_part *part);

/* A condition that a request waits for, embedded in its owner.  done is called once, at the end of
 * a later turn or at the deadline; in_time tells which. */
struct upkeep_condition {
    struct list_node node;
    struct io_timer timer;
    struct upkeep *upkeep;
    bool (*holds)(struct upkeep_condition *condition);
    void (*done)(struct upkeep_condition *condition, bool in_time);
};

void upkeep_wait(struct upkeep *upkeep, struct upkeep_condition *condition, uint64_t deadline_ns);
/* Call this when the shard closes.  From now on conditions are waited for until the end of the turn
 * at most. */
void upkeep_close(struct upkeep *upkeep);

#endif

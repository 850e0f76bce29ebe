/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_round.h -- runs one round of a back-up's plan: sends its calls to the leaders, limits the
 * wait for them, and renews the pins.
 *
 * Locality: shard 0 of the controller leader.
 */
#ifndef BROKER_BACKUP_BACKUP_ROUND_H
#define BROKER_BACKUP_BACKUP_ROUND_H

#include "backup/plan.h"
#include "base/list.h"
#include "io/loop.h"

struct broker_shard;

/* Embedded in its owner, which sets the first four fields. */
struct backup_round {
    struct broker_shard *shard;
    struct backup_plan *plan;
    int64_t cut_id; /* the round also uses the next one, to end the pins */
    /* Called once, in a later turn.  The plan tells the result. */
    void (*done)(struct backup_round *round);
    /* Private: */
    struct list calls;
    uint32_t call_count;
    struct io_timer renewal;
    bool is_running;
    bool has_timed_out; /* a leader or the archive is away, so another round is useless */
};

void backup_round_start(struct backup_round *round);
/* Ends a round without calling done.  Harmless when none runs. */
void backup_round_cancel(struct backup_round *round);
void backup_round_take_answer(struct broker_shard *shard, const struct tell_backup_request *answer);

#endif

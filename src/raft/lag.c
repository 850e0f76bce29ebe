/* SPDX-License-Identifier: Apache-2.0
 *
 * lag.c -- since when each follower lags behind its leader, as Kafka's replica.lag.time.max.ms
 * needs it.
 *
 * Under load a follower never has the whole log when its response arrives.  So the leader samples
 * the end of its log.  A follower that has reached the sampled index had caught up at the time of
 * the sample, and the leader takes the next sample.
 *
 * A new leader starts the lag of every follower now: time shows who really lags.  A follower that
 * is new or whose connection broke may have an empty disk.  It must answer before it counts as
 * caught up, and so must one that may not vote.  This includes a former leader whose broken
 * connection caused the election.
 *
 * Consensus does not depend on this file.
 *
 * Locality: the shard of the group.
 */
#include "base/assert.h"
#include "raft/raft_private.h"

void raft_lag_begin(struct raft *raft)
{
    require(raft->role == RAFT_LEADER);
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        struct raft_progress *progress = &raft->progress[i];
        progress->lag_start_ticks = progress->node_id == raft->lost_leader ? 0 : raft->now_ticks;
    }
}

void raft_lag_quiesced(struct raft *raft, struct raft_progress *progress)
{
    require(raft->is_quiesced);
    ensure(progress->nonce == 0 || progress->is_observer);
    ensure(progress->match == raft->last_index);
    progress->lag_start_ticks = raft->quiesce_end_ticks;
}

static void take_sample(const struct raft *raft, struct raft_progress *progress)
{
    progress->sampled_index = raft->last_index;
    progress->sampled_ticks = raft->now_ticks;
}

void raft_lag_disconnected(const struct raft *raft, struct raft_progress *progress)
{
    progress->lag_start_ticks = 0;
    take_sample(raft, progress); /* the last one lacks what the follower has missed */
}

/* Returns true for a response that tells what the follower has and whether it may vote. */
static bool tells_match(const struct raft_message *message)
{
    return message->kind == RAFT_MESSAGE_HEARTBEAT_REPLY ||
           (message->kind == RAFT_MESSAGE_APPEND_REPLY && message->granted);
}

void raft_lag_answered(struct raft *raft, struct raft_progress *progress,
                       const struct raft_message *message)
{
    require(progress->node_id == message->from);
    ensure(progress->sampled_index <= raft->last_index);
    require(raft->role == RAFT_LEADER);
    if (progress->nonce != 0) {
        progress->lag_start_ticks = 0;
    }
    if (!tells_match(message) || progress->match < progress->sampled_index) {
        return;
    }
    uint64_t then_ticks =
        progress->match == raft->last_index ? raft->now_ticks : progress->sampled_ticks;
    progress->caught_up_ticks = max_u64(progress->caught_up_ticks, then_ticks);
    if (progress->nonce == 0) {
        progress->lag_start_ticks = max_u64(progress->lag_start_ticks, progress->caught_up_ticks);
    }
    take_sample(raft, progress);
}

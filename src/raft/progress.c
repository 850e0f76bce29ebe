/* SPDX-License-Identifier: Apache-2.0
 *
 * progress.c -- the leader's knowledge of each follower, and the decision when to send to it.
 *
 *     PROBE ----- accepted ----> REPLICATE          REPLICATE -- refused, lost, damaged --> PROBE
 *     PROBE, REPLICATE -- entries gone --> SNAPSHOT -- installed or failed --> PROBE
 *
 * A follower that refuses an append names its last index whose term is at most the term asked for.
 * The leader compares the terms at that index:
 * - equal: the logs match up to that index.
 * - the leader's is higher: the logs can match only up to the end of the leader's last span with a
 *   term that is not higher.
 * - the leader's is lower: the leader has nothing of the follower's later terms, and probes the end
 *   of its own span.
 *
 * Each round trip excludes at least one term, and every probe ends at an entry of the leader.
 *
 * Invariants: match < next; next - 1 is the last index of an entry; appends are in flight only in
 * REPLICATE.
 *
 * Locality: the shard of the group.
 */
#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "raft/raft_private.h"

#include <string.h>

static const bool state_may_follow[RAFT_PROGRESS_STATES][RAFT_PROGRESS_STATES] = {
    [RAFT_PROBE] = {[RAFT_PROBE] = true, [RAFT_REPLICATE] = true, [RAFT_SNAPSHOT] = true},
    [RAFT_REPLICATE] = {[RAFT_PROBE] = true, [RAFT_SNAPSHOT] = true},
    [RAFT_SNAPSHOT] = {[RAFT_PROBE] = true},
};

/* ---- Unacknowledged sends ---- */

static void inflight_clear(struct raft_progress *progress)
{
    progress->inflight_first = 0;
    progress->inflight_count = 0;
    progress->inflight_bytes = 0;
}

static void inflight_grow(struct raft_progress *progress)
{
    require(progress->inflight_count == progress->inflight_capacity);
    uint32_t capacity = progress->inflight_capacity == 0 ? 4 : 2 * progress->inflight_capacity;
    struct raft_inflight *ring = memory_allocate(capacity * sizeof(ring[0]));
    for (uint32_t i = 0; i < progress->inflight_count; i++) {
        ring[i] = progress->inflight[(progress->inflight_first + i) % progress->inflight_capacity];
    }
    memory_free(progress->inflight);
    progress->inflight = ring;
    progress->inflight_first = 0;
    progress->inflight_capacity = capacity;
}

static void inflight_add(struct raft_progress *progress, uint64_t last_index, uint64_t bytes)
{
    require(progress->state == RAFT_REPLICATE);
    require(last_index > progress->match);
    if (progress->inflight_count == progress->inflight_capacity) {
        inflight_grow(progress);
    }
    uint32_t place =
        (progress->inflight_first + progress->inflight_count) % progress->inflight_capacity;
    progress->inflight[place] = (struct raft_inflight){.last_index = last_index, .bytes = bytes};
    progress->inflight_count += 1;
    progress->inflight_bytes += bytes;
}

static void inflight_free_to(struct raft_progress *progress, uint64_t index)
{
    while (progress->inflight_count > 0) {
        const struct raft_inflight *oldest = &progress->inflight[progress->inflight_first];
        if (oldest->last_index > index) {
            break;
        }
        ensure(progress->inflight_bytes >= oldest->bytes);
        progress->inflight_bytes -= oldest->bytes;
        progress->inflight_first = (progress->inflight_first + 1) % progress->inflight_capacity;
        progress->inflight_count -= 1;
    }
    ensure(progress->inflight_count > 0 || progress->inflight_bytes == 0);
}

void raft_progress_shrink(struct raft_progress *progress)
{
    if (progress->inflight_count > 0 || progress->inflight_capacity <= 4) {
        return;
    }
    memory_free(progress->inflight);
    progress->inflight = NULL;
    progress->inflight_capacity = 0;
    progress->inflight_first = 0;
}

/* ---- Members ---- */

struct raft_progress *raft_progress_find(const struct raft *raft, uint32_t node_id)
{
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        if (raft->progress[i].node_id == node_id) {
            return &raft->progress[i];
        }
    }
    return NULL;
}

static int orphaned_position(const struct raft *raft, uint32_t node_id)
{
    for (uint32_t i = 0; i < raft->orphaned_count; i++) {
        if (raft->orphaned[i] == node_id) {
            return (int)i;
        }
    }
    return -1;
}

bool raft_has_orphaned_send(const struct raft *raft, uint32_t node_id)
{
    return orphaned_position(raft, node_id) >= 0;
}

/* Frees a member's progress.  The host may still report a send to it; the list of orphaned sends
 * makes that report harmless. */
static void progress_discard(struct raft *raft, struct raft_progress *progress)
{
    memory_free(progress->inflight);
    if (!progress->is_send_pending) {
        return;
    }
    ensure(!raft_has_orphaned_send(raft, progress->node_id));
    array_reserve(raft->orphaned, raft->orphaned_capacity, raft->orphaned_count + 1);
    raft->orphaned[raft->orphaned_count++] = progress->node_id;
}

static void progress_add(struct raft *raft, uint32_t node_id, uint64_t next_index)
{
    if (node_id == raft->options.node_id || raft_progress_find(raft, node_id) != NULL) {
        return;
    }
    if (raft->progress_count == raft->progress_capacity) {
        raft->progress_capacity += 1; /* no spare room, because a shard leads thousands of groups */
        raft->progress =
            memory_reallocate(raft->progress, raft->progress_capacity * sizeof(raft->progress[0]));
    }
    /* A snapshot waits for the reply to a heartbeat: a node drops one of a term it does not know.
     */
    raft->progress[raft->progress_count++] =
        (struct raft_progress){.node_id = node_id,
                               .state = RAFT_PROBE,
                               .is_observer = !raft_is_member(raft, node_id),
                               .is_paused = next_index < raft->first_index,
                               .next = next_index,
                               .contact_ticks = raft->now_ticks};
}

void raft_progress_refresh(struct raft *raft, uint64_t next_index)
{
    require(raft->role == RAFT_LEADER);
    require(next_index > 0 && next_index <= raft->last_index + 1);
    const struct raft_membership *membership = &raft->membership;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        uint32_t node_id = raft->progress[i].node_id;
        /* A node that enters or leaves the membership may have another log than before. */
        if (raft->progress[i].is_observer ? raft_is_observer(raft, node_id)
                                          : raft_is_member(raft, node_id)) {
            raft->progress[kept++] = raft->progress[i];
        } else {
            progress_discard(raft, &raft->progress[i]);
        }
    }
    raft->progress_count = kept;
    for (uint32_t i = 0; i < membership->voter_count; i++) {
        progress_add(raft, membership->voters[i], next_index);
    }
    for (uint32_t i = 0; i < membership->learner_count; i++) {
        progress_add(raft, membership->learners[i], next_index);
    }
    for (uint32_t i = 0; i < raft->observer_count; i++) {
        progress_add(raft, raft->observers[i], next_index);
    }
}

void raft_progress_free(struct raft *raft)
{
    for (uint32_t i = 0; i < raft->progress_count; i++) {
        progress_discard(raft, &raft->progress[i]);
    }
    memory_free(raft->progress);
    raft->progress = NULL;
    raft->progress_count = 0;
    raft->progress_capacity = 0;
}

void raft_progress_enter(struct raft_progress *progress, enum raft_progress_state state,
                         uint64_t next_index)
{
    ensure(state_may_follow[progress->state][state]);
    ensure(next_index > progress->match);
    inflight_clear(progress);
    progress->state = (uint8_t)state;
    progress->next = next_index;
    progress->is_paused = false;
    progress->loss.probe_last = 0;
}

/* ---- Answers ---- */

void raft_progress_acked(struct raft *raft, struct raft_progress *progress, uint64_t index)
{
    require(raft->role == RAFT_LEADER);
    require(index <= raft->last_index);
    if (index > progress->match) {
        progress->lacks_unreadable = false;
    }
    progress->match = max_u64(progress->match, index);
    if (progress->state == RAFT_SNAPSHOT) {
        progress->next = max_u64(progress->next, progress->match + 1);
        if (progress->match + 1 >= raft->first_index) {
            raft_progress_enter(progress, RAFT_PROBE, progress->match + 1);
        }
        return;
    }
    uint64_t next = max_u64(progress->next, progress->match + 1);
    if (progress->state == RAFT_PROBE) {
        raft_progress_enter(progress, RAFT_REPLICATE, max_u64(next, progress->loss.probe_last + 1));
    } else {
        progress->next = next;
    }
    inflight_free_to(progress, progress->match);
    ensure(progress->next > progress->match);
}

/* Returns the first index to send to a follower that refused, by the rules at the head of this
 * file. */
static uint64_t next_after_refusal(const struct raft *raft, uint64_t hint_index, uint64_t hint_term)
{
    uint64_t our_term = 0;
    if (!raft_term_at(raft, hint_index, &our_term)) {
        return hint_index + 1; /* before this log: the follower needs a snapshot */
    }
    if (our_term == hint_term) {
        return hint_index + 1;
    }
    if (our_term < hint_term) {
        return raft_terms_span_end(raft, hint_index) + 1;
    }
    uint64_t meeting = 0;
    if (raft_terms_find_last(raft, hint_index, hint_term, &meeting)) {
        return meeting + 1;
    }
    return raft->first_index - 1;
}

void raft_progress_refused(struct raft *raft, struct raft_progress *progress,
                           const struct raft_message *message)
{
    require(!message->granted);
    require(progress->node_id == message->from);
    uint64_t refused = message->index;
    bool is_current = progress->state == RAFT_REPLICATE ||
                      (progress->state == RAFT_PROBE && refused == progress->next - 1);
    if (!is_current || refused <= progress->match || refused >= progress->next ||
        message->hint_index > refused) {
        return; /* the refusal answers an earlier append */
    }
    uint64_t next = next_after_refusal(raft, message->hint_index, message->hint_term);
    if (next > refused) {
        next = progress->match + 1; /* the hint is invalid */
    }
    raft_progress_enter(progress, RAFT_PROBE, max_u64(next, progress->match + 1));
}

/* ---- Sending ---- */

bool raft_progress_wants_snapshot(const struct raft *raft, const struct raft_progress *progress)
{
    return !progress->is_disconnected && !progress->is_paused && progress->state != RAFT_SNAPSHOT &&
           progress->next < raft->first_index;
}

bool raft_progress_wants_send(const struct raft *raft, const struct raft_progress *progress)
{
    if (progress->is_disconnected || progress->is_paused || progress->is_stalled ||
        progress->is_send_pending) {
        return false;
    }
    if (progress->state == RAFT_SNAPSHOT || progress->next > raft->last_index ||
        raft_has_orphaned_send(raft, progress->node_id)) {
        return false;
    }
    ensure(progress->next >= raft->first_index); /* otherwise the follower needs a snapshot */
    if (progress->state == RAFT_PROBE) {
        return true;
    }
    return progress->inflight_count < raft->options.inflight_messages_max &&
           progress->inflight_bytes < raft->options.inflight_bytes_max;
}

bool raft_progress_is_idle(const struct raft *raft, const struct raft_progress *progress)
{
    /* An observer gets no vote, so its nonce stays. */
    bool awaits_vote = !progress->is_observer &&
                       (progress->match_counted != progress->match || progress->nonce != 0);
    return progress->state == RAFT_REPLICATE && progress->match == raft->last_index &&
           progress->commit_sent == raft->commit_index && !awaits_vote &&
           raft->barrier_count == 0 && raft->transfer_target == 0;
}

/* Returns the progress that a report of the host is about.  Returns NULL when the report no longer
 * matters. */
static struct raft_progress *take_report(struct raft *raft, uint32_t to)
{
    raft->is_dirty = true;
    int position = orphaned_position(raft, to);
    if (position >= 0) { /* the send was handed out for an earlier leadership or membership */
        raft->orphaned[position] = raft->orphaned[--raft->orphaned_count];
        return NULL;
    }
    struct raft_progress *progress = raft_progress_find(raft, to);
    require(raft->role == RAFT_LEADER);
    require(progress != NULL && progress->is_send_pending);
    progress->is_send_pending = false;
    if (progress->next != progress->send_index + 1 || progress->state == RAFT_SNAPSHOT) {
        return NULL; /* a response has changed next in the meantime */
    }
    return progress;
}

void raft_append_sent(struct raft *raft, uint32_t to, uint64_t last_index, uint64_t bytes)
{
    struct raft_progress *progress = take_report(raft, to);
    if (progress == NULL) {
        return;
    }
    require(last_index >= progress->send_index);
    require(last_index <= raft->last_index);
    if (last_index == progress->send_index) {
        progress->is_stalled = true;
    } else if (progress->state == RAFT_PROBE) {
        progress->is_paused = true;
        progress->probe = (struct raft_inflight){.last_index = last_index, .bytes = bytes};
        progress->loss.probe_last = last_index;
        progress->loss.probe_round = raft->round;
    } else {
        progress->next = last_index + 1;
        inflight_add(progress, last_index, bytes);
    }
}

void raft_set_inflight_bytes_max(struct raft *raft, uint64_t bytes)
{
    require(bytes > 0);
    raft->options.inflight_bytes_max = bytes;
}

/* The follower may have the unreadable entries without the leader knowing: a restarted follower has
 * verified none of its entries, and an acknowledgement may have been lost.  So the leader probes at
 * the beginning of its own term, after the unreadable entries.  A follower that really lacks them
 * refuses. */
void raft_append_unreadable(struct raft *raft, uint32_t to)
{
    struct raft_progress *progress = take_report(raft, to);
    if (progress == NULL) {
        return;
    }
    ensure(progress->next <= raft->last_index); /* the entry that cannot be read */
    progress->lacks_unreadable = true;
    /* A follower that really lacks them refuses each time, so try once in a heartbeat interval. */
    progress->is_stalled = true;
    if (progress->next < raft->term_first_index) {
        raft_progress_enter(progress, RAFT_PROBE, raft->term_first_index);
    }
}

/* A probe that was lost or refused is sent again, and is not in flight until then. */
static uint64_t probe_bytes(const struct raft_progress *progress)
{
    bool is_sent = progress->state == RAFT_PROBE ? progress->is_paused
                                                 : progress->next > progress->probe.last_index;
    return is_sent && progress->match < progress->probe.last_index ? progress->probe.bytes : 0;
}

bool raft_progress_get(const struct raft *raft, uint32_t node_id, struct raft_progress_view *view)
{
    if (raft->role != RAFT_LEADER) {
        return false;
    }
    bool is_voter = raft_membership_has_voter(&raft->membership, node_id);
    if (node_id == raft->options.node_id) {
        *view = (struct raft_progress_view){.match_index = raft->saved_index,
                                            .next_index = raft->last_index + 1,
                                            .is_voter = is_voter,
                                            .is_active = true,
                                            .heard_ticks = raft->now_ticks,
                                            .caught_up_ticks = raft->now_ticks,
                                            .lag_start_ticks = raft->now_ticks};
        return true;
    }
    const struct raft_progress *progress = raft_progress_find(raft, node_id);
    if (progress == NULL) {
        return false;
    }
    *view = (struct raft_progress_view){
        .match_index = progress->match,
        .next_index = progress->next,
        .inflight_bytes = progress->inflight_bytes + probe_bytes(progress),
        .is_voter = is_voter,
        .is_active = raft->now_ticks < progress->contact_ticks + raft->options.election_ticks,
        .is_quiesced = raft->is_quiesced && raft_progress_is_idle(raft, progress),
        .is_receiving_snapshot = progress->state == RAFT_SNAPSHOT,
        .heard_ticks = progress->heard_ticks,
        .caught_up_ticks = progress->caught_up_ticks,
        .lag_start_ticks = progress->lag_start_ticks};
    return true;
}

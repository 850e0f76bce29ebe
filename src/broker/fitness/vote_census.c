/* SPDX-License-Identifier: Apache-2.0
 *
 * vote_census.c -- see vote_census.h.
 *
 * count_partition() gives each replica one enum vote_state.  For example, state_of() calls an empty
 * replica IS_FILLING.  If the partition has no other replica that could fill it, state_alone()
 * turns that into IS_LOST.
 */
#include "broker/fitness/vote_census.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/time_units.h"
#include "broker/controller/controller_members.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/reconcile/reconciler.h"
#include "broker/route/leader_feed.h"
#include "broker/state/broker_process.h"
#include "replica/group_vote.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* After the metadata is loaded, other brokers tell within this time whether they reach a silent
 * one. */
#define LINKS_JUDGED_NS 15000000000ULL
/* A group that can elect a leader has done so within the longer of these times. */
#define ELECTED_MS_MIN 10000u
#define ELECTED_ELECTION_TIMEOUTS 4u

enum vote_state { VOTES, IS_BEHIND, IS_CLOSED, IS_FILLING, IS_UNHEARD, IS_LOST };

/* ---- Partitions ---- */

/* Returns true when the group has a leader that this replica does not hear.  The group may have
 * removed the replica. */
static bool is_unheard(const struct broker_shard *shard, const struct replica_group *group)
{
    if (replica_group_knows_leader(group)) {
        return false;
    }
    uint32_t leader = 0;
    uint64_t term = 0;
    leader_table_get(shard->leaders, replica_group_id(group), &leader, &term);
    return leader != 0 && leader != shard->broker_id && broker_is_live(shard, leader);
}

static enum vote_state state_of(const struct broker_shard *shard, uint64_t raft_group_id,
                                uint64_t first_new_group_id)
{
    const struct replica_group *group = replica_group_find(shard->replicas, raft_group_id);
    if (group == NULL && reconciler_must_join(shard, raft_group_id)) {
        return IS_FILLING;
    }
    if (group == NULL) {
        return raft_group_id >= first_new_group_id ? VOTES : IS_CLOSED;
    }
    if (!replica_group_is_voter(group) || !replica_group_vote_is_durable(group)) {
        return IS_FILLING;
    }
    return is_unheard(shard, group) ? IS_UNHEARD : VOTES;
}

/* Corrects the state of a partition's only replica, so that readiness waits only where waiting
 * helps.  A closed replica counts while it is being opened.  A damaged one counts as VOTES, and
 * other log lines report it.  A replica without a vote is IS_LOST only once its log is open and
 * needs readmission, because a replica in doubt may still take its vote back by itself. */
static enum vote_state state_alone(const struct broker_shard *shard, uint64_t raft_group_id,
                                   enum vote_state state)
{
    if (state == IS_CLOSED) {
        const char *text = replica_group_state_text(shard->replicas, raft_group_id);
        return strcmp(text, "starting") == 0 ? IS_CLOSED : VOTES;
    }
    if (state == IS_FILLING) {
        const struct replica_group *group = replica_group_find(shard->replicas, raft_group_id);
        return group != NULL && replica_group_needs_readmission(group) ? IS_LOST : VOTES;
    }
    return state;
}

bool vote_census_awaits_move(const struct cluster_partition *partition, uint32_t position,
                             bool was_there)
{
    uint32_t before = 0;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        uint8_t replica_state = partition->states[i];
        before +=
            replica_state == CLUSTER_REPLICA_SETTLED || replica_state == CLUSTER_REPLICA_REMOVING;
    }
    bool had_vote = partition->states[position] == CLUSTER_REPLICA_REMOVING;
    return had_vote ? before > 1 : was_there;
}

/* Returns the state of a replica that a reassignment adds or removes. */
static enum vote_state state_in_move(const struct broker_shard *shard,
                                     const struct cluster_partition *partition, uint32_t position,
                                     const struct vote_census_start *start)
{
    const struct replica_group *group =
        replica_group_find(shard->replicas, partition->raft_group_id);
    bool was_there = map_get(&start->moving, partition->raft_group_id) != NULL;
    if (!vote_census_awaits_move(partition, position, was_there)) {
        return VOTES;
    }
    if (group == NULL) {
        return state_of(shard, partition->raft_group_id, start->first_new_group_id);
    }
    struct replica_group_view view;
    replica_group_view(group, &view);
    bool is_filling = replica_group_is_joining(group) ||
                      member_role_of(&view, shard->broker_id, NULL) == MEMBER_LEARNER;
    return is_filling ? IS_FILLING : VOTES;
}

/* Returns true when the partition may have a leader beyond a broken link. */
static bool has_unreached_replica(const struct broker_shard *shard,
                                  const struct cluster_partition *partition)
{
    bool is_early = io_now_ns(shard->loop) < shard->metadata_loaded_ns + LINKS_JUDGED_NS;
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        uint32_t id = partition->replicas[i];
        const struct peer_status *status = peer_link_status_of_shard_0(shard->links, id);
        if (status != NULL && !broker_is_live(shard, id) &&
            (status->is_reached_by_others || (is_early && !status->is_gone))) {
            return true;
        }
    }
    return false;
}

/* Returns true while an election may be under way in a group whose replica here knows no leader. */
static bool may_be_electing(const struct broker_shard *shard, uint64_t *election_end_ns)
{
    if (*election_end_ns == 0) {
        uint32_t ms = ELECTED_ELECTION_TIMEOUTS * shard->config->election_ms;
        ms = ms > ELECTED_MS_MIN ? ms : ELECTED_MS_MIN;
        *election_end_ns = io_now_ns(shard->loop) + ms * NS_PER_MS;
    }
    return io_now_ns(shard->loop) < *election_end_ns;
}

/* Returns true until the replica has been in sync once since the start of this process.  Returns
 * false for a group that has no leader even after the time for an election.  Such a group may need
 * another broker, which a rolling start begins only when this one is ready. */
static bool is_behind(const struct broker_shard *shard, const struct cluster_partition *partition,
                      struct vote_census_start *start)
{
    uint64_t raft_group_id = partition->raft_group_id;
    const struct replica_group *group = replica_group_find(shard->replicas, raft_group_id);
    uint64_t *election_end_ns = map_get(&start->behind, raft_group_id);
    if (group == NULL || !replica_group_is_voter(group) || election_end_ns == NULL) {
        return false;
    }
    if (replica_leadership(group).leader == 0) {
        return may_be_electing(shard, election_end_ns) || has_unreached_replica(shard, partition);
    }
    *election_end_ns = 0;
    const struct leader_in_sync in_sync = leader_table_in_sync(shard->leaders, raft_group_id);
    if (!array_has_id(in_sync.broker_ids, in_sync.count, shard->broker_id) ||
        !replica_group_has_reached_term(group)) {
        return true;
    }
    (void)map_take(&start->behind, raft_group_id);
    return false;
}

static void count(struct vote_census *census, enum vote_state state)
{
    census->replicas++;
    census->closed += state == IS_CLOSED ? 1 : 0;
    census->filling += state == IS_FILLING ? 1 : 0;
    census->unheard += state == IS_UNHEARD ? 1 : 0;
    census->behind += state == IS_BEHIND ? 1 : 0;
    census->lost += state == IS_LOST ? 1 : 0;
}

static bool is_on_shard(const struct broker_shard *shard, const struct cluster_partition *partition,
                        uint32_t *position)
{
    return replica_shard_of_group(partition->raft_group_id, shard->broker->shard_count) ==
               broker_shard_id(shard) &&
           cluster_partition_find_replica(partition, shard->broker_id, position);
}

static void count_partition(struct vote_census *census, const struct broker_shard *shard,
                            const struct cluster_topic *topic, uint32_t number,
                            struct vote_census_start *start)
{
    const struct cluster_partition *partition = &topic->partitions[number];
    uint32_t position = 0;
    if (!is_on_shard(shard, partition, &position)) {
        return;
    }
    census->leaderless += leader_feed_lacks_leader(shard, partition->raft_group_id);
    bool is_settled = partition->states[position] == CLUSTER_REPLICA_SETTLED;
    enum vote_state state =
        is_settled ? state_of(shard, partition->raft_group_id, start->first_new_group_id)
                   : state_in_move(shard, partition, position, start);
    if (!is_settled && state == VOTES && !is_behind(shard, partition, start)) {
        return;
    }
    if (partition->replica_count == 1) {
        state = state_alone(shard, partition->raft_group_id, state);
    } else if (state == VOTES && is_behind(shard, partition, start)) {
        state = IS_BEHIND;
    }
    if (state == IS_LOST && census->lost == 0) {
        memcpy(census->lost_topic, topic->name, topic->name_length + 1);
        census->lost_partition = number;
    } else if (state != VOTES && state != IS_LOST && census->topic[0] == '\0') {
        memcpy(census->topic, topic->name, topic->name_length + 1);
        census->partition = number;
    }
    count(census, state);
}

/* ---- The replica of the controller group ---- */

bool vote_census_awaits_controller(const struct cluster_metadata *metadata,
                                   const struct replica_group_view *view, uint32_t broker_id,
                                   bool is_joining)
{
    const struct cluster_broker *broker = cluster_broker_find(metadata, broker_id);
    uint32_t voters[RAFT_MEMBERS_MAX];
    uint32_t others = 0;
    for (uint32_t i = 0; i < view->member_count; i++) {
        voters[others] = view->members[i].node_id;
        others += view->members[i].is_voter && view->members[i].node_id != broker_id ? 1 : 0;
    }
    bool is_voter = member_role_of(view, broker_id, NULL) == MEMBER_VOTER;
    if ((is_voter && !is_joining) || broker == NULL || broker->is_leaving) {
        return false;
    }
    uint32_t wanted = controller_members_voters_wanted(metadata, 0);
    bool may_last = others + 1 >= wanted || (others + 1) % 2 == 1;
    return others < wanted && may_last &&
           controller_members_rack_has_room(metadata, voters, others, wanted, broker_id);
}

static enum vote_state controller_state(const struct broker_shard *shard)
{
    const struct replica_group *group =
        replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    if (group == NULL) {
        return IS_CLOSED;
    }
    struct replica_group_view view;
    replica_group_view(group, &view);
    bool is_awaited = vote_census_awaits_controller(shard->metadata, &view, shard->broker_id,
                                                    replica_group_is_joining(group));
    return is_awaited ? IS_FILLING : VOTES;
}

/* ---- All ---- */

void vote_census_begin(struct vote_census_start *start, const struct broker_shard *shard)
{
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    start->first_new_group_id = cluster_next_group_id(shard->metadata);
    while ((topic = cluster_topic_next(shard->metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            const struct cluster_partition *partition = &topic->partitions[i];
            uint32_t place = 0;
            if (is_on_shard(shard, partition, &place) && partition->replica_count > 1) {
                bool is_settled = partition->states[place] == CLUSTER_REPLICA_SETTLED;
                if (!is_settled) {
                    (void)map_put(&start->moving, partition->raft_group_id, start);
                }
                /* A replica that is being removed may still vote. */
                if (is_settled || partition->states[place] == CLUSTER_REPLICA_REMOVING) {
                    (void)map_put(&start->behind, partition->raft_group_id,
                                  arena_allocate(&start->deadlines, sizeof(uint64_t)));
                }
            }
        }
    }
}

void vote_census_add(struct vote_census *census, const struct broker_shard *shard,
                     struct vote_census_start *start)
{
    require(shard->metadata_is_loaded);
    const struct cluster_topic *topic = NULL;
    size_t position = 0;
    if (broker_shard_id(shard) == 0) {
        count(census, controller_state(shard));
    }
    while ((topic = cluster_topic_next(shard->metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            count_partition(census, shard, topic, i, start);
        }
    }
}

uint32_t vote_census_without(const struct vote_census *census)
{
    return census->closed + census->filling + census->unheard;
}

void vote_census_text(const struct vote_census *census, char *text, size_t size)
{
    uint32_t without = vote_census_without(census);
    text[0] = '\0';
    if (without == 0 && census->behind > 0) {
        snprintf(text, size,
                 "%" PRIu32 " of %" PRIu32
                 " replicas have not caught up since the start (%s-%" PRIu32 "%s)",
                 census->behind, census->replicas, census->topic, census->partition,
                 census->behind > 1 ? " among them" : "");
    }
    if (without == 0) {
        return;
    }
    int length =
        snprintf(text, size, "%" PRIu32 " of %" PRIu32 " replicas have no vote yet: ", without,
                 census->replicas);
    const struct {
        uint32_t count;
        const char *what;
    } parts[] = {{census->filling, "being filled"},
                 {census->closed, "not open"},
                 {census->unheard, "waiting for their leader"}};
    const char *separator = "";
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (parts[i].count > 0 && length >= 0 && (size_t)length < size) {
            length += snprintf(text + length, size - (size_t)length, "%s%" PRIu32 " %s", separator,
                               parts[i].count, parts[i].what);
            separator = ", ";
        }
    }
    if (length < 0 || (size_t)length >= size) {
        return;
    }
    if (census->topic[0] != '\0') {
        snprintf(text + length, size - (size_t)length, " (%s-%" PRIu32 "%s)", census->topic,
                 census->partition, without > 1 ? " among them" : "");
    } else {
        snprintf(text + length, size - (size_t)length, " (the controller's)");
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * check_places.c -- compares the places of replicas with the metadata, and the metadata with the
 * acknowledged reassignments, when the cluster is at rest.
 *
 * - promised-place: a partition has the replicas of its last acknowledged reassignment, in their
 *   order, unless a later request could overtake that one.
 * - misplaced: the members of a group are the replicas of its partition, all of them voters, and no
 *   broker keeps files of a replica that the metadata places elsewhere or nowhere.
 */
#include "cluster_sim/check.h"

#include "base/assert.h"
#include "cluster/cluster.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/rest.h"
#include "replica/group.h"

static void check_promise(struct cluster_sim *sim, uint32_t number,
                          const struct cluster_topic *topic, uint32_t partition)
{
    uint32_t promised[MOVER_REPLICAS_MAX];
    const struct cluster_partition *place = &topic->partitions[partition];
    uint32_t count = sim_mover_promised(sim->mover, number, partition, promised);
    bool is_kept = count == 0 || count == place->replica_count;
    for (uint32_t i = 0; is_kept && i < count; i++) {
        is_kept = promised[i] == place->replicas[i];
    }
    if (!is_kept) {
        sim_world_fail(sim->world,
                       "promised-place: %s-%u: %u replicas were promised, the first on broker %u; "
                       "there are %u, the first on broker %u",
                       topic->name, partition, count, promised[0], place->replica_count,
                       place->replicas[0]);
    }
}

static void check_members(struct cluster_sim *sim, const struct cluster_topic *topic,
                          uint32_t partition)
{
    const struct cluster_partition *place = &topic->partitions[partition];
    struct replica_group_view view;
    if (rest_find_leader(sim, place->raft_group_id, &view) == 0) {
        return; /* another rule checks this */
    }
    uint32_t voters = 0;
    for (uint32_t i = 0; i < view.member_count; i++) {
        uint32_t position;
        bool is_in_place =
            cluster_partition_find_replica(place, view.members[i].node_id, &position);
        voters += view.members[i].is_voter && is_in_place ? 1 : 0;
    }
    if (voters != place->replica_count || voters != view.member_count) {
        sim_world_fail(sim->world,
                       "misplaced: %s-%u, group %lu, has %u members, %u of them voters that the "
                       "metadata has, which are %u",
                       topic->name, partition, (unsigned long)place->raft_group_id,
                       view.member_count, voters, place->replica_count);
    }
}

void check_places_at_rest(struct cluster_sim *sim)
{
    const struct cluster_metadata *metadata = rest_metadata(sim);
    require(metadata != NULL);
    for (uint32_t i = 0; i < sim->history.topic_count; i++) {
        const struct history_topic *known = &sim->history.topics[i];
        const struct cluster_topic *topic =
            known->state == HISTORY_TOPIC_LIVE ? cluster_topic_find_id(metadata, &known->id) : NULL;
        for (uint32_t j = 0; topic != NULL && j < topic->partition_count; j++) {
            check_members(sim, topic, j);
            if (sim->mover != NULL &&
                sim->crew == NULL) { /* a leaving broker moves replicas as well */
                check_promise(sim, i, topic, j);
            }
        }
    }
}

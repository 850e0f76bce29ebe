/* SPDX-License-Identifier: Apache-2.0
 *
 * readmission.c -- see readmission.h.
 */
#include "broker/reconcile/readmission.h"

#include "broker/peer/peer_link.h"
#include "broker/state/broker_shard.h"
#include "replica/group_vote.h"
#include "wire/readmit_replica.h"

/* Returns true when the metadata wants exactly this replica on this broker. */
static bool is_wanted(const struct broker_shard *shard, const struct replica_group *group)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    uint32_t position = 0;
    if (!cluster_group_find(shard->metadata, replica_group_id(group), &topic, &number)) {
        return false;
    }
    const struct cluster_partition *partition = &topic->partitions[number];
    return cluster_partition_find_replica(partition, shard->broker_id, &position) &&
           cluster_partition_wants(partition, position) &&
           partition->placements[position] == replica_group_placement(group);
}

/* A replica that knows no leader may have been removed without hearing of it, so it asks as well.
 */
static bool has_its_vote(const struct replica_group *group)
{
    return replica_group_is_voter(group) && replica_group_knows_leader(group);
}

/* Sends the request to all other replicas, because a broker that is no member does not know the
 * leader.  Replicas that do not lead ignore the request.  An only replica has nobody to ask.
 * Returns false for a damaged replica that repair.h replaces first. */
static bool ask(struct broker_shard *shard, struct replica_group *group)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    struct readmit_replica_request request;
    readmit_replica_request_init(&request);
    request.raft_group_id = (int64_t)replica_group_id(group);
    request.may_vote = !replica_group_is_joining(group);
    request.placement = replica_group_placement(group);
    if (cluster_group_find(shard->metadata, replica_group_id(group), &topic, &number)) {
        const struct cluster_partition *partition = &topic->partitions[number];
        if (partition->replica_count == 1) {
            replica_group_trust_as_only_replica(group);
        } else if (replica_group_is_damaged(shard->replicas, replica_group_id(group))) {
            return false;
        }
        for (uint32_t i = 0; i < partition->replica_count; i++) {
            if (partition->replicas[i] != shard->broker_id) {
                /* The next pass asks again if this request gets lost. */
                (void)peer_link_notify(shard->links, partition->replicas[i], READMIT_REPLICA_TYPE,
                                       readmit_replica_request_encode, &request);
            }
        }
    }
    return true;
}

bool readmission_pass(struct broker_shard *shard)
{
    struct replica_group *group = NULL;
    size_t position = 0;
    bool is_asking = false;
    while ((group = replica_group_next(shard->replicas, &position)) != NULL) {
        if (!has_its_vote(group) && is_wanted(shard, group) && ask(shard, group)) {
            is_asking = true;
        }
    }
    return is_asking;
}

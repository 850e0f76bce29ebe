/* SPDX-License-Identifier: Apache-2.0
 *
 * enough_brokers.c -- checks that enough brokers remain for all replicas when one leaves.
 *
 * Plans use these checks, and so does the code that applies their records, because another record
 * may come between.  For example, a broker begins to leave while a partition gets more replicas,
 * one of them on this broker.
 *
 * Invariant: while a broker is leaving, another one stays, and the staying brokers are enough for
 * every partition with a replica on the leaving one.  From level 17 on, internal topics are exempt,
 * because the controller leader gives them fewer replicas (broker/balancer/internal_replicas.h).
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/feature.h"
#include "cluster/metadata.h"

static uint32_t count_staying(const struct cluster_metadata *metadata, uint32_t leaver)
{
    uint32_t staying = 0;
    for (size_t i = 0; i < metadata->broker_count; i++) {
        const struct cluster_broker *broker = &metadata->brokers[i];
        staying += !broker->is_leaving && broker->id != leaver ? 1 : 0;
    }
    return staying;
}

uint32_t cluster_staying_broker_count(const struct cluster_metadata *metadata)
{
    return count_staying(metadata, 0);
}

bool cluster_broker_has_joined(const struct cluster_metadata *metadata, uint32_t broker_id)
{
    for (size_t i = 0; i < metadata->given_up_count; i++) {
        if (metadata->given_up[i].broker_id == broker_id) {
            return true;
        }
    }
    return cluster_broker_find(metadata, broker_id) != NULL;
}

bool metadata_may_leave(const struct cluster_metadata *metadata, uint32_t broker_id,
                        struct metadata_want *want)
{
    *want = (struct metadata_want){.staying = count_staying(metadata, broker_id)};
    bool internal_topics_shrink =
        cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) >= CLUSTER_LEVEL_SAFE_DEFAULTS;
    for (size_t i = 0; i < metadata->topic_count; i++) {
        const struct cluster_topic *topic = &metadata->topics[i]->topic;
        if (topic->is_internal && internal_topics_shrink) {
            continue;
        }
        for (uint32_t j = 0; j < topic->partition_count; j++) {
            want->replicas = cluster_partition_replication_factor(&topic->partitions[j]);
            if (want->replicas > want->staying) {
                want->topic = topic;
                return false;
            }
        }
    }
    return want->staying > 0;
}

bool metadata_may_hold(const struct cluster_metadata *metadata,
                       const struct cluster_partition *target)
{
    bool names_leaver = false;
    for (uint32_t i = 0; i < target->replica_count; i++) {
        const struct cluster_broker *broker = cluster_broker_find(metadata, target->replicas[i]);
        names_leaver = names_leaver || (broker != NULL && broker->is_leaving);
    }
    return !names_leaver || target->replica_count <= count_staying(metadata, 0);
}

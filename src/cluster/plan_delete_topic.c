/* SPDX-License-Identifier: Apache-2.0
 *
 * plan_delete_topic.c -- writes the record that deletes a topic.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/feature.h"
#include "cluster/internal_topic.h"
#include "cluster/plan.h"
#include "cluster/record.h"

#include "wire/topic_deleted.h"

void cluster_plan_delete_topic(const struct cluster_metadata *metadata, const struct uuid *id,
                               uint32_t leader_epoch, struct wire_writer *record,
                               struct cluster_problem *problem)
{
    const struct cluster_topic *topic = cluster_topic_find_id(metadata, id);
    if (topic == NULL) {
        plan_refuse(problem, WIRE_ERROR_UNKNOWN_TOPIC_ID, "there is no topic with this id");
        return;
    }
    if (internal_topic_is_schemas(topic)) {
        plan_refuse(problem, WIRE_ERROR_POLICY_VIOLATION,
                    "the topic holds the schema registry, whose ids would be given again: delete "
                    "subjects instead");
        return;
    }
    struct topic_deleted_record deleted = {.topic_id = *id, .leader_epoch = leader_epoch};
    int16_t version =
        cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA) >= CLUSTER_LEVEL_SAFE_DEFAULTS
            ? CLUSTER_RECORD_DELETED_EPOCH_VERSION
            : CLUSTER_RECORD_VERSION;
    cluster_record_begin_version(record, CLUSTER_RECORD_TOPIC_DELETED, version);
    topic_deleted_record_encode(&deleted, version, record);
    plan_accept(problem);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_alter_replica_log_dirs.c -- AlterReplicaLogDirs (KIP-113): checks the request and moves
 * nothing.
 *
 * A broker has a single data directory.  A replica is either in the requested directory already,
 * or that directory does not exist.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/alter_replica_log_dirs.h"

static enum wire_error check_replica(const struct broker_shard *shard,
                                     const struct cluster_topic *topic, int32_t number)
{
    uint32_t position = 0;
    if (topic_place_group(topic, number) == 0) {
        return WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return cluster_partition_find_replica(&topic->partitions[number], shard->broker_id, &position)
               ? WIRE_ERROR_NONE
               : WIRE_ERROR_REPLICA_NOT_AVAILABLE;
}

/* Returns false when the request has been dropped. */
static bool
check_topic(struct request *request, enum wire_error error,
            const struct alter_replica_log_dirs_request_alter_replica_log_dir_topic *requested,
            struct alter_replica_log_dirs_response_alter_replica_log_dir_topic_result *result)
{
    const struct cluster_topic *topic =
        error == WIRE_ERROR_NONE ? topic_place_by_name(request->shard, requested->name, &error)
                                 : NULL;
    void *partitions =
        request_allocate(request, (size_t)requested->partitions_count, sizeof *result->partitions);
    if (partitions == NULL) {
        return false;
    }
    result->topic_name = requested->name;
    result->partitions = partitions;
    result->partitions_count = requested->partitions_count;
    for (int32_t i = 0; i < requested->partitions_count; i++) {
        int32_t number = requested->partitions[i];
        result->partitions[i].partition_index = number;
        result->partitions[i].error_code =
            (int16_t)(topic != NULL ? check_replica(request->shard, topic, number) : error);
    }
    return true;
}

void api_alter_replica_log_dirs(struct request *request,
                                struct alter_replica_log_dirs_request *body)
{
    size_t topics = 0;
    for (int32_t i = 0; i < body->dirs_count; i++) {
        topics += (size_t)body->dirs[i].topics_count;
    }
    struct alter_replica_log_dirs_response response = {0};
    response.results = request_allocate(request, topics, sizeof *response.results);
    if (response.results == NULL) {
        return;
    }
    enum wire_error denial = access_check_cluster(request);
    for (int32_t i = 0; i < body->dirs_count; i++) {
        enum wire_error refusal = denial;
        if (refusal == WIRE_ERROR_NONE &&
            !wire_string_equal(body->dirs[i].path, request->shard->config->data_directory)) {
            refusal = WIRE_ERROR_LOG_DIR_NOT_FOUND;
        }
        for (int32_t j = 0; j < body->dirs[i].topics_count; j++) {
            if (!check_topic(request, refusal, &body->dirs[i].topics[j],
                             &response.results[response.results_count++])) {
                return;
            }
        }
    }
    alter_replica_log_dirs_respond(request, &response);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * offsets_topic.c -- lookups for __consumer_offsets.
 *
 * Locality: the shard of the request.
 */
#include "broker/coordinator/offsets_topic.h"

#include "broker/access/access.h"
#include "broker/connection/request.h"
#include "broker/coordinator/coordinator_kind.h"
#include "broker/state/broker_shard.h"

#include <string.h>

bool offsets_topic_knows_ids(const struct request *request, enum wire_error *error)
{
    if (request->version < OFFSETS_BY_TOPIC_ID_MIN_VERSION || request->shard->metadata_is_loaded) {
        return true;
    }
    *error = WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    return false;
}

struct wire_string offsets_topic_name_of(struct request *request, const struct uuid *topic_id)
{
    const struct cluster_topic *topic = cluster_topic_find_id(request->shard->metadata, topic_id);
    request->arena.limit_bytes += CLUSTER_TOPIC_NAME_BYTES_MAX + 16;
    char *name = topic != NULL ? arena_allocate(&request->arena, topic->name_length) : NULL;
    if (name == NULL) {
        return (struct wire_string){"", 0};
    }
    memcpy(name, topic->name, topic->name_length);
    return (struct wire_string){name, (int32_t)topic->name_length};
}

bool offsets_topic_denies(const struct request *request, struct wire_string topic)
{
    bool is_unknown_id = request->version >= OFFSETS_BY_TOPIC_ID_MIN_VERSION && topic.length <= 0;
    return !is_unknown_id && access_check(request, ACCESS_TOPIC, topic) != WIRE_ERROR_NONE;
}

uint64_t offsets_topic_member_group(const struct request *request, struct wire_string group_id,
                                    enum wire_error *error)
{
    *error = access_check(request, ACCESS_GROUP, group_id);
    if (*error != WIRE_ERROR_NONE) {
        return 0;
    }
    if (group_id.length <= 0) {
        *error = WIRE_ERROR_INVALID_GROUP_ID;
        return 0;
    }
    return coordinator_raft_group(request->shard, INTERNAL_TOPIC_OFFSETS, group_id, error);
}

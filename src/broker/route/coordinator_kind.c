/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinator_kind.c -- see coordinator_kind.h.
 */
#include "broker/route/coordinator_kind.h"

#include "broker/connection/request.h"
#include "broker/state/broker_shard.h"
#include "broker/state/replication_factor.h"

#include <string.h>

#define CONFIG_FIELD(field) offsetof(struct broker_config, field)
#define CONFIG(key, text)                                                                          \
    {                                                                                              \
        .name = {key, sizeof(key) - 1}, .value = { text, sizeof(text) - 1 }                        \
    }
#define CONFIGS(...)                                                                               \
    (struct create_topics_request_creatable_topic_config[])                                        \
    {                                                                                              \
        __VA_ARGS__,                                                                               \
        {                                                                                          \
            .name = { 0 }                                                                          \
        }                                                                                          \
    }

const struct coordinator_kind coordinator_kinds[] = {
#define INTERNAL_TOPIC(id, name, type, machine, ...) {__VA_ARGS__},
#include "cluster/internal_topic_table.h"
#undef INTERNAL_TOPIC
};

static uint32_t config_number(const struct broker_config *config, size_t place)
{
    uint32_t number;
    memcpy(&number, (const char *)config + place, sizeof number);
    return number;
}

uint32_t coordinator_kind_replicas(const struct broker_shard *shard, enum internal_topic_id id)
{
    return config_number(shard->config, coordinator_kinds[id].replicas);
}

void coordinator_kind_shape(const struct broker_shard *shard, enum internal_topic_id id,
                            struct create_topics_request_creatable_topic *topic)
{
    const struct coordinator_kind *kind = &coordinator_kinds[id];
    topic->num_partitions =
        kind->has_one_partition ? 1 : (int32_t)config_number(shard->config, kind->partitions);
    topic->replication_factor =
        (int16_t)replication_factor_possible(shard, coordinator_kind_replicas(shard, id));
    topic->configs = kind->configs;
    for (topic->configs_count = 0; kind->configs[topic->configs_count].name.length > 0;) {
        topic->configs_count++;
    }
}

uint64_t coordinator_raft_group(const struct broker_shard *shard, enum internal_topic_id id,
                                struct wire_string key, enum wire_error *error)
{
    uint64_t raft_group_id = internal_topic_raft_group(shard->metadata, id, key);
    if (raft_group_id != 0) {
        *error = WIRE_ERROR_NONE;
    } else if (!shard->metadata_is_loaded) {
        *error = WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    } else if (coordinator_kinds[id].missing_error != WIRE_ERROR_NONE) {
        *error = coordinator_kinds[id].missing_error;
    } else {
        *error = WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    return raft_group_id;
}

bool coordinator_lets_write(const struct request *request, const struct cluster_topic *topic)
{
    if (!topic->is_internal) {
        return true;
    }
    enum internal_topic_id id = internal_topic_of(wire_string_from(topic->name), &topic->id)->id;
    return wire_string_equal(request->client_id, "__admin_client") &&
           coordinator_kinds[id].is_restorable;
}

bool coordinator_may_log(struct broker_shard *shard, const char *cause, struct wire_string subject)
{
    uint64_t missed = 0;
    uint64_t source = line_limit_source(LINE_LIMIT_SOURCE, cause, strlen(cause));
    source = line_limit_source(source, subject.data, (size_t)subject.length);
    return line_limit_allows_source(&shard->txn_lines, io_now_ns(shard->loop), source, &missed);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * delay_access.c -- see delay_access.h.
 */
#include "broker/api/topic/delay_access.h"

#include "base/memory.h"
#include "broker/access/access.h"
#include "broker/connection/request.h"
#include "broker/state/broker_shard.h"
#include "cluster/group_config.h"
#include "cluster/plan.h"

#include <string.h>

enum wire_error delay_access_check_targets(const struct request *request,
                                           const struct cluster_topic *topic)
{
    enum wire_error error = WIRE_ERROR_NONE;
    struct cluster_delay_walk walk = {.topic = topic};
    while (error == WIRE_ERROR_NONE && cluster_delay_walk_next(request->shard->metadata, &walk)) {
        error = access_check_topic(request, ACL_OPERATION_WRITE, wire_string_from(walk.name));
    }
    return error;
}

/* Returns true when the client may write to the topic, and to all topics to which it forwards. */
static bool may_send_to(const struct request *request, const char *name)
{
    return access_check_topic(request, ACL_OPERATION_WRITE, wire_string_from(name)) ==
               WIRE_ERROR_NONE &&
           delay_access_check_targets(request, cluster_topic_find(request->shard->metadata, name,
                                                                  strlen(name))) == WIRE_ERROR_NONE;
}

/* A mirror topic is exempt from the rules for a new delay.target (plan_topic_rules.c), because its
 * source has checked the records.  So only a client that may mirror can make one or redirect it. */
static bool check_mirroring(const struct request *request, struct cluster_problem *problem)
{
    bool is_allowed = access_administers(request);
    if (!is_allowed) {
        plan_refuse(problem, WIRE_ERROR_CLUSTER_AUTHORIZATION_FAILED,
                    "To create a mirror topic or change its delay.target, you need the right Alter "
                    "on the cluster.");
    }
    return is_allowed;
}

bool delay_access_check(const struct request *request, const struct cluster_topic *topic,
                        const struct topic_config_entry *entry, struct cluster_problem *problem)
{
    const struct wire_string name = {entry->name, entry->name_length};
    if (topic == NULL && wire_string_equal(name, "mirror.source")) {
        return check_mirroring(request, problem);
    }
    if (!wire_string_equal(name, "delay.target") || entry->value_length <= 0) {
        return true;
    }
    const struct topic_config_row *row = topic_config_find(entry->name, (size_t)entry->name_length);
    char *target = topic_config_trimmed(row, entry->value, (size_t)entry->value_length);
    bool is_new =
        *target != '\0' &&
        (topic == NULL || strcmp(target, topic_config_text(&topic->config, row->name)) != 0);
    bool is_allowed = !is_new || may_send_to(request, target);
    memory_free(target);
    if (!is_allowed) {
        plan_refuse(
            problem, WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED,
            "delay.target needs the right Write on the target and on the targets behind it.");
        return false;
    }
    return !is_new || topic == NULL || !topic->rules.is_mirror || check_mirroring(request, problem);
}

bool delay_access_check_group(const struct request *request, struct wire_string group_id,
                              const struct topic_config_entry *entry,
                              struct cluster_problem *problem)
{
    const enum group_config_key key = GROUP_CONFIG_DEAD_LETTER_TOPIC;
    const struct topic_config_row *row = &group_config_rows[key];
    if (group_config_key_of((struct wire_string){entry->name, entry->name_length}) != key ||
        entry->value_length <= 0) {
        return true;
    }
    const struct group_config *config = cluster_group_config(request->shard->metadata, group_id);
    char *topic = topic_config_trimmed(row, entry->value, (size_t)entry->value_length);
    bool is_allowed = *topic == '\0' || wire_string_equal(group_config_text(config, key), topic) ||
                      may_send_to(request, topic);
    memory_free(topic);
    if (!is_allowed) {
        plan_refuse(problem, WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED,
                    "%s needs the right Write on the topic, and on its delay.target.", row->name);
    }
    return is_allowed;
}

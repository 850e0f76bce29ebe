/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_response.c -- the response to a heartbeat: statuses, tasks, the endpoints of all members,
 * and the internal topics that the member should cause to be created.
 *
 * Locality: the shard of the partition.
 */
#include "base/escape.h"
#include "consumer/streams/streams_private.h"

#include <stdio.h>

enum {
    STATUSES_MAX = 4,
    CREATION_INTERVAL_MS = 1000, /* least time between two attempts of a group */
    /* Kafka's defaults.  They pace the clients' reports of their offsets. */
    TASK_OFFSET_INTERVAL_MS = 60000,
    ACCEPTABLE_RECOVERY_LAG = 10000,
    SHOWN_ID_BYTES_MAX = 100,
};

typedef struct streams_group_heartbeat_response_topic_partition topic_partitions;

/* ---- Statuses ---- */

static void add_status(struct streams_output *output,
                       struct streams_group_heartbeat_response *response, enum streams_status code,
                       const char *detail)
{
    if (response->status != NULL) {
        response->status[response->status_count++] =
            (struct streams_group_heartbeat_response_status){
                (int8_t)code, streams_output_string(output, wire_string_from(detail))};
    }
}

static void list_statuses(struct streams_output *output, const struct modern_group *modern,
                          const struct modern_member *member,
                          struct streams_group_heartbeat_response *response)
{
    const struct streams_group *streams = modern->streams;
    const struct streams_topology *topology = streams->topology;
    STREAMS_OUTPUT_ARRAY(output, response->status, STATUSES_MAX);
    response->status_count = 0;
    if (topology->status != STREAMS_READY) {
        add_status(output, response, topology->status, topology->detail);
    }
    if (member->streams->topology_epoch < topology->record.epoch) {
        add_status(output, response, STREAMS_STALE_TOPOLOGY,
                   "The group has a topology of a later epoch than this member.");
    }
    if (modern->target_epoch != modern->epoch) {
        add_status(output, response, STREAMS_ASSIGNMENT_DELAYED,
                   "The coordinator waits for more changes before it assigns the tasks.");
    }
    if (streams->stopper.length >= 0) {
        char detail[2 * SHOWN_ID_BYTES_MAX];
        snprintf(detail, sizeof detail, "The member %.*s has asked the application to shut down.",
                 streams->stopper.length < SHOWN_ID_BYTES_MAX ? streams->stopper.length
                                                              : SHOWN_ID_BYTES_MAX,
                 streams->stopper.data);
        escape_mend_utf8(detail, strlen(detail));
        add_status(output, response, STREAMS_SHUTDOWN_APPLICATION, detail);
    }
}

/* ---- Endpoints ---- */

/* Lists the input topics of the member's tasks in a role.  A topic may be smaller than others of
 * its subtopology. */
static topic_partitions *list_inputs(struct streams_output *output,
                                     const struct streams_topology *topology,
                                     const struct modern_member *member, enum streams_role role,
                                     int32_t *count)
{
    struct modern_assignment tasks =
        streams_output_tasks(output, topology, &member->assigned, role);
    for (int32_t i = 0; i < tasks.topic_count; i++) {
        int32_t index = streams_subtopology_of(&tasks.topics[i].topic_id);
        *count += topology->subtopologies[index].input_count;
    }
    topic_partitions *topics = streams_output_array(output, count, sizeof *topics);
    *count = 0;
    for (int32_t i = 0; topics != NULL && i < tasks.topic_count; i++) {
        const struct modern_topic_partitions *of = &tasks.topics[i];
        const struct streams_subtopology *subtopology =
            &topology->subtopologies[streams_subtopology_of(&of->topic_id)];
        for (int32_t j = 0; j < subtopology->input_count; j++) {
            const struct streams_topic *input = subtopology->inputs[j];
            int32_t present = of->partition_count;
            while (present > 0 && of->partitions[present - 1] >= input->existing) {
                present--;
            }
            if (present > 0) {
                topics[(*count)++] = (topic_partitions){streams_output_string(output, input->name),
                                                        of->partitions, present};
            }
        }
    }
    return topics;
}

static void list_endpoints(struct streams_output *output, const struct modern_group *modern,
                           struct streams_group_heartbeat_response *response)
{
    const struct streams_topology *topology = modern->streams->topology;
    int32_t count = 0;
    list_for_each(&modern->members, node)
    {
        count += modern_member_at(node)->streams->host.length >= 0;
    }
    STREAMS_OUTPUT_ARRAY(output, response->partitions_by_user_endpoint, count);
    struct streams_group_heartbeat_response_endpoint_to_partitions *next =
        response->partitions_by_user_endpoint;
    list_for_each(&modern->members, node)
    {
        const struct modern_member *member = modern_member_at(node);
        if (member->streams->host.length >= 0 && !output->is_exhausted) {
            next->user_endpoint.host =
                streams_output_string(output, consumer_text_view(&member->streams->host));
            next->user_endpoint.port = member->streams->port;
            next->active_partitions = list_inputs(output, topology, member, STREAMS_ACTIVE,
                                                  &next->active_partitions_count);
            next->standby_partitions = list_inputs(output, topology, member, STREAMS_STANDBY,
                                                   &next->standby_partitions_count);
            next++;
        }
    }
}

/* ---- Internal topics ---- */

static bool is_missing(const struct streams_topic *topic)
{
    return streams_topic_is_internal(topic) && topic->existing == 0;
}

static void describe_creation(struct streams_output *output, const struct streams_topic *topic,
                              struct create_topics_request_creatable_topic *wanted)
{
    const struct streams_topology_record_topic_info *info = topic->info;
    wanted->name = streams_output_string(output, topic->name);
    wanted->num_partitions = topic->needed;
    wanted->replication_factor = info->replication_factor;
    if (info->replication_factor == 0) {
        wanted->replication_factor = -1; /* the broker's default */
    }
    STREAMS_OUTPUT_ARRAY(output, wanted->configs, info->topic_configs_count);
    for (int32_t i = 0; i < wanted->configs_count; i++) {
        wanted->configs[i].name = streams_output_string(output, info->topic_configs[i].key);
        wanted->configs[i].value = streams_output_string(output, info->topic_configs[i].value);
    }
}

static void list_creations(struct streams_output *output, const struct streams_topology *topology,
                           struct create_topics_request *creation)
{
    int32_t count = 0;
    for (int32_t i = 0; i < topology->topic_count; i++) {
        count += is_missing(&topology->topics[i]);
    }
    STREAMS_OUTPUT_ARRAY(output, creation->topics, count);
    for (int32_t i = 0, filled = 0; filled < creation->topics_count; i++) {
        if (is_missing(&topology->topics[i])) {
            describe_creation(output, &topology->topics[i], &creation->topics[filled++]);
        }
    }
}

/* ---- The whole ---- */

bool streams_respond(struct modern_group *modern, const struct modern_member *member,
                     bool sends_tasks, struct streams_heartbeat *heartbeat)
{
    struct streams_group *streams = modern->streams;
    const struct streams_topology *topology = streams->topology;
    struct streams_group_heartbeat_response *response = &heartbeat->response;
    struct streams_output output = {.arena = heartbeat->common.arena};
    response->task_offset_interval_ms = TASK_OFFSET_INTERVAL_MS;
    response->acceptable_recovery_lag = ACCEPTABLE_RECOVERY_LAG;
    list_statuses(&output, modern, member, response);
    if (sends_tasks) {
        STREAMS_OUTPUT_TASKS(&output, response->active_tasks, topology, &member->assigned,
                             STREAMS_ACTIVE);
        STREAMS_OUTPUT_TASKS(&output, response->standby_tasks, topology, &member->assigned,
                             STREAMS_STANDBY);
        response->warmup_tasks_count = 0;
    }
    response->endpoint_information_epoch = streams->endpoints_epoch;
    if (heartbeat->body->endpoint_information_epoch != streams->endpoints_epoch) {
        list_endpoints(&output, modern, response);
    }
    int64_t now_ms = modern->group->table->now_ms;
    if (topology->status == STREAMS_MISSING_INTERNAL_TOPICS &&
        now_ms >= streams->next_creation_ms) {
        streams->next_creation_ms = now_ms + CREATION_INTERVAL_MS;
        list_creations(&output, topology, &heartbeat->creation);
    }
    return !output.is_exhausted;
}

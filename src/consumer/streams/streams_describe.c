/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_describe.c -- StreamsGroupDescribe.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/streams/streams_private.h"

typedef struct streams_group_describe_response_topic_info described_topic;
typedef struct streams_group_describe_response_task_offset described_offset;

static struct wire_string copy(struct streams_output *output, const struct consumer_text *text)
{
    return streams_output_string(output, consumer_text_view(text));
}

/* ---- The topology ---- */

/* An internal topic shows the partitions that it needs, as soon as the source topics tell. */
static void describe_topic(struct streams_output *output, const struct streams_topology *topology,
                           const struct streams_topology_record_topic_info *info,
                           described_topic *view)
{
    bool is_sized =
        topology->status == STREAMS_READY || topology->status == STREAMS_MISSING_INTERNAL_TOPICS;
    view->name = streams_output_string(output, info->name);
    view->partitions =
        is_sized ? streams_topic_find(topology, info->name)->needed : info->partitions;
    view->replication_factor = info->replication_factor;
    STREAMS_OUTPUT_ARRAY(output, view->topic_configs, info->topic_configs_count);
    for (int32_t i = 0; i < view->topic_configs_count; i++) {
        view->topic_configs[i].key = streams_output_string(output, info->topic_configs[i].key);
        view->topic_configs[i].value = streams_output_string(output, info->topic_configs[i].value);
    }
}

static void describe_subtopology(struct streams_output *output,
                                 const struct streams_topology *topology,
                                 const struct streams_topology_record_subtopology *from,
                                 struct streams_group_describe_response_subtopology *view)
{
    view->subtopology_id = streams_output_string(output, from->subtopology_id);
    STREAMS_OUTPUT_ARRAY(output, view->source_topics, from->source_topics_count);
    for (int32_t i = 0; i < view->source_topics_count; i++) {
        view->source_topics[i] = streams_output_string(output, from->source_topics[i]);
    }
    STREAMS_OUTPUT_ARRAY(output, view->repartition_sink_topics,
                         from->repartition_sink_topics_count);
    for (int32_t i = 0; i < view->repartition_sink_topics_count; i++) {
        view->repartition_sink_topics[i] =
            streams_output_string(output, from->repartition_sink_topics[i]);
    }
    STREAMS_OUTPUT_ARRAY(output, view->state_changelog_topics, from->state_changelog_topics_count);
    for (int32_t i = 0; i < view->state_changelog_topics_count; i++) {
        describe_topic(output, topology, &from->state_changelog_topics[i],
                       &view->state_changelog_topics[i]);
    }
    STREAMS_OUTPUT_ARRAY(output, view->repartition_source_topics,
                         from->repartition_source_topics_count);
    for (int32_t i = 0; i < view->repartition_source_topics_count; i++) {
        describe_topic(output, topology, &from->repartition_source_topics[i],
                       &view->repartition_source_topics[i]);
    }
}

/* ---- Members ---- */

static described_offset *describe_offsets(struct streams_output *output,
                                          const struct streams_topology *topology,
                                          const struct streams_offsets *offsets, int32_t *count)
{
    *count = offsets->count;
    described_offset *views = streams_output_array(output, count, sizeof *views);
    for (int32_t i = 0; i < *count; i++) {
        const struct streams_offset *from = &offsets->items[i];
        struct wire_string id = topology->record.subtopologies[from->subtopology].subtopology_id;
        views[i] =
            (described_offset){streams_output_string(output, id), from->partition, from->offset};
    }
    return views;
}

static void describe_tasks(struct streams_output *output, const struct streams_topology *topology,
                           const struct modern_partitions *set,
                           struct streams_group_describe_response_assignment *view)
{
    STREAMS_OUTPUT_TASKS(output, view->active_tasks, topology, set, STREAMS_ACTIVE);
    STREAMS_OUTPUT_TASKS(output, view->standby_tasks, topology, set, STREAMS_STANDBY);
}

static void describe_member(struct streams_output *output, const struct streams_topology *topology,
                            const struct modern_member *member,
                            struct streams_group_describe_response_member *view)
{
    const struct streams_member *own = member->streams;
    view->member_id = copy(output, &member->id);
    view->member_epoch = member->epoch;
    view->instance_id = copy(output, &member->instance_id);
    view->rack_id = copy(output, &member->rack);
    view->client_id = copy(output, &member->client_id);
    view->client_host = copy(output, &member->client_host);
    view->topology_epoch = own->topology_epoch;
    view->process_id = copy(output, &own->process_id);
    view->user_endpoint_present = own->host.length >= 0;
    view->user_endpoint.host = copy(output, &own->host);
    view->user_endpoint.port = own->port;
    STREAMS_OUTPUT_ARRAY(output, view->client_tags, own->tag_count);
    for (size_t i = 0; i < (size_t)view->client_tags_count; i++) {
        view->client_tags[i].key = copy(output, &own->tags[2 * i]);
        view->client_tags[i].value = copy(output, &own->tags[2 * i + 1]);
    }
    view->task_offsets =
        describe_offsets(output, topology, &own->offsets, &view->task_offsets_count);
    view->task_end_offsets =
        describe_offsets(output, topology, &own->end_offsets, &view->task_end_offsets_count);
    describe_tasks(output, topology, &member->assigned, &view->assignment);
    describe_tasks(output, topology, &member->target, &view->target_assignment);
}

/* ---- The group ---- */

static bool describe(const struct modern_group *modern, struct arena *arena,
                     struct streams_group_describe_response_described_group *view)
{
    const struct streams_topology *topology = modern->streams->topology;
    struct streams_output output = {.arena = arena};
    struct consumer_group_view head;
    streams_kind.view_head(modern->group, &head);
    view->group_state = wire_string_from(head.state);
    view->group_epoch = modern->epoch;
    view->assignment_epoch = modern->target_epoch;
    view->assignor_name = head.protocol;
    view->topology_present = true;
    view->topology.epoch = topology->record.epoch;
    STREAMS_OUTPUT_ARRAY(&output, view->topology.subtopologies, topology->subtopology_count);
    for (int32_t i = 0; i < view->topology.subtopologies_count; i++) {
        describe_subtopology(&output, topology, &topology->record.subtopologies[i],
                             &view->topology.subtopologies[i]);
    }
    STREAMS_OUTPUT_ARRAY(&output, view->members, modern->member_count);
    int32_t count = 0;
    list_for_each(&modern->members, node)
    {
        if (!output.is_exhausted) {
            describe_member(&output, topology, modern_member_at(node), &view->members[count++]);
        }
    }
    return !output.is_exhausted;
}

enum wire_error streams_describe(const struct consumer_table *table, struct wire_string group_id,
                                 struct arena *arena,
                                 struct streams_group_describe_response_described_group *view)
{
    enum wire_error error = consumer_group_check(table, group_id);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    const struct consumer_group *group = consumer_group_find(table, group_id);
    if (group == NULL || group->kind != &streams_kind) {
        view->error_message = wire_string_from(group == NULL ? "The group does not exist."
                                                             : "The group is no streams group.");
        return WIRE_ERROR_GROUP_ID_NOT_FOUND;
    }
    if (!group->modern->streams->is_configured) {
        return WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    if (!describe(group->modern, arena, view)) {
        view->error_message = wire_string_from("The group is too large to describe.");
        return WIRE_ERROR_UNKNOWN_SERVER_ERROR;
    }
    return WIRE_ERROR_NONE;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * inspection.c -- see inspection.h.
 */
#include "cluster_sim/lasting/inspection.h"

#include "admin/view/health.h"
#include "admin/view/view_layout.h"
#include "base/assert.h"
#include "broker/connection/client.h"
#include "broker/connection/nested_request.h"
#include "broker/controller/membership_step.h"
#include "broker/fitness/vote_watch.h"
#include "broker/route/leader_table.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_process.h"

#include <stdlib.h>
#include <string.h>

#define SURVEY_NS 20000000

/* The response lies outside the memory that the world counts for the broker's process. */
struct survey {
    struct shard_message message;
    void *response;
    size_t length;
};

static void surveyed(void *context, struct wire_writer *body, const char *reason)
{
    struct survey *survey = context;
    (void)reason;
    ensure(body != NULL);
    survey->length = wire_writer_length(body);
    survey->response = malloc(survey->length);
    ensure(survey->response != NULL);
    memcpy(survey->response, body->buf->data, survey->length);
}

static void run_survey(struct shard *shard, struct shard_message *message)
{
    struct broker_shard *state = shard_owner(shard);
    struct wire_writer body;
    wire_writer_init(&body, 8);
    survey_broker_request_encode(&(struct survey_broker_request){0}, SURVEY_BROKER_VERSION_MAX,
                                 &body);
    struct buf *frame = wire_writer_take(&body);
    nested_request_run(state, &(struct nested_request){
                                  .configuration = state->hooks->find_request(SURVEY_BROKER_TYPE),
                                  .version = SURVEY_BROKER_VERSION_MAX,
                                  .client_id = wire_string_from(NULL),
                                  .frame = frame,
                                  .body = frame->data,
                                  .body_length = frame->length_bytes,
                                  .client = &(struct client){.is_broker = true},
                                  .done = surveyed,
                                  .context = container_of(message, struct survey, message)});
    buf_release(frame);
}

static struct broker_shard *first_shard(struct sim_host *host)
{
    return broker_shard_at(sim_host_broker(host), 0);
}

static void collect_reports(struct sim_world *world, struct cluster_view *view)
{
    static struct survey surveys[SIM_HOSTS_MAX];
    for (size_t i = 0; i < view->broker_count; i++) {
        struct sim_host *host = sim_host_at(world, view->brokers[i].id);
        surveys[i] = (struct survey){.message.deliver = run_survey};
        list_node_init(&surveys[i].message.node);
        if (view->brokers[i].is_live && sim_host_broker(host) != NULL &&
            !sim_network_is_cut(world, view->own_id, view->brokers[i].id)) {
            shard_post_from_outside(first_shard(host)->shard, &surveys[i].message);
        }
    }
    (void)sim_world_run_until(world, sim_world_now_ns(world) + SURVEY_NS);
    for (size_t i = 0; i < view->broker_count; i++) {
        view->brokers[i].report_state = REPORT_SILENT;
        if (surveys[i].response != NULL) {
            struct buf *report = buf_new(surveys[i].length);
            report->length_bytes = surveys[i].length;
            memcpy(report->data, surveys[i].response, surveys[i].length);
            view_take_report(view, &view->brokers[i], report);
            free(surveys[i].response);
        }
    }
}

void inspect_health(struct sim_world *world, uint32_t host, char text[INSPECTION_TEXT_BYTES])
{
    struct cluster_view *view = view_new();
    json_t *document = json_object();
    view_layout_fill(first_shard(sim_host_at(world, host)), view);
    view_index(view);
    collect_reports(world, view);
    view_sum(view, NULL);
    health_judge(&(struct filtered_view){.view = view}, document);
    memset(text, 0, INSPECTION_TEXT_BYTES);
    (void)json_dumpb(json_object_get(document, "problems"), text, INSPECTION_TEXT_BYTES - 1,
                     JSON_COMPACT);
    json_decref(document);
    view_free(view);
}

struct inspected_metadata inspect_metadata(struct sim_host *host, uint32_t subject)
{
    const struct broker_shard *shard = first_shard(host);
    struct replica_group_view controllers;
    replica_group_view(replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID),
                       &controllers);
    struct inspected_metadata found = {
        .changes = controllers.last_index,
        .controller = controllers.leader,
        .held = (uint32_t)cluster_broker_replica_count(shard->metadata, subject),
        .subject_votes = member_role_of(&controllers, subject, NULL) == MEMBER_VOTER,
    };
    size_t position = 0;
    const struct cluster_topic *topic = NULL;
    while ((topic = cluster_topic_next(shard->metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            uint64_t term = 0;
            (void)leader_table_last(shard->leaders, topic->partitions[i].raft_group_id, &term);
            found.changes += term;
            found.moving += cluster_partition_is_moving(&topic->partitions[i]);
        }
    }
    return found;
}

enum fitness inspect_fitness(struct sim_host *host)
{
    return sim_host_broker(host)->fitness;
}

bool inspect_is_ready(struct sim_host *host)
{
    return sim_host_broker(host) != NULL && vote_watch_has_caught_up(first_shard(host)) &&
           vote_watch_without(first_shard(host)) == 0;
}

static const struct cluster_partition *find_partition(struct sim_host *host, const char *topic_name,
                                                      uint32_t partition)
{
    const struct cluster_topic *topic =
        cluster_topic_find(first_shard(host)->metadata, topic_name, strlen(topic_name));
    return &topic->partitions[partition];
}

static struct replica_group *find_group(struct sim_host *host, uint64_t id)
{
    struct broker *broker = sim_host_broker(host);
    return replica_group_find(
        broker_shard_at(broker, replica_shard_of_group(id, broker->shard_count))->replicas, id);
}

int64_t inspect_end_offset(struct sim_host *host, const char *topic_name, uint32_t partition)
{
    const struct cluster_partition *found = find_partition(host, topic_name, partition);
    if (!cluster_partition_find_replica(found, sim_host_number(host), &(uint32_t){0})) {
        return INT64_MAX;
    }
    struct replica_group *group = find_group(host, found->raft_group_id);
    return group != NULL ? (int64_t)log_next_offset(replica_group_log(group)) : 0;
}

int64_t inspect_size_bytes(struct sim_world *world, uint32_t host, const char *topic_name,
                           uint32_t partition)
{
    const struct cluster_partition *found =
        find_partition(sim_host_at(world, host), topic_name, partition);
    int64_t largest = 0;
    for (uint32_t i = 0; i < found->replica_count; i++) {
        struct sim_host *holder = sim_host_at(world, found->replicas[i]);
        struct replica_group *group =
            sim_host_broker(holder) != NULL ? find_group(holder, found->raft_group_id) : NULL;
        int64_t bytes = group != NULL ? (int64_t)log_size_bytes(replica_group_log(group)) : 0;
        largest = bytes > largest ? bytes : largest;
    }
    return largest;
}

int64_t inspect_unflushed_excess(struct sim_host *host)
{
    if (sim_host_broker(host) == NULL) {
        return -1;
    }
    const struct shared_limit *limit = &sim_host_broker(host)->memory[MEMORY_UNFLUSHED];
    return (int64_t)shared_limit_used(limit) - (int64_t)limit->bytes_max;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_create_topics.c -- CreateTopics, on the controller leader: plans each topic and makes the
 * response. topic_growth.h lists the steps in between.
 *
 * Locality: shard 0.
 */
#include "base/time_units.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/topic/delay_access.h"
#include "broker/api/topic/topic_growth.h"
#include "broker/connection/client.h"
#include "broker/controller/controller.h"
#include "broker/controller/deleted_names.h"
#include "broker/state/broker_shard.h"
#include "broker/state/replication_factor.h"
#include "cluster/internal_topic.h"
#include "wire/create_topics.h"

/* Bounds for the wait until the name of a deleted topic is free.  The upper one is enough to find
 * out that a broker is down. */
#define NAME_WAIT_MS_MIN 1000
#define NAME_WAIT_MS_MAX 10000

typedef struct create_topics_request_creatable_topic requested_topic;
typedef struct create_topics_response_creatable_topic_result topic_result;

static int32_t partition_count_of(const struct broker_shard *shard, const requested_topic *topic)
{
    if (topic->assignments_count > 0) {
        return topic->assignments_count;
    }
    return topic->num_partitions == -1 ? (int32_t)shard->config->default_partitions
                                       : topic->num_partitions;
}

static int32_t replication_factor_of(const struct broker_shard *shard, const requested_topic *topic)
{
    if (topic->assignments_count > 0) {
        return topic->assignments[0].broker_ids_count;
    }
    return topic->replication_factor == -1 ? (int32_t)replication_factor_default(shard)
                                           : topic->replication_factor;
}

/* ---- The plan ---- */

static bool read_assignments(const requested_topic *topic, struct cluster_assignment *assignments,
                             struct cluster_problem *problem)
{
    for (int32_t i = 0; i < topic->assignments_count; i++) {
        const struct create_topics_request_creatable_replica_assignment *given =
            &topic->assignments[i];
        if (given->partition_index < 0) {
            plan_refuse(problem, WIRE_ERROR_INVALID_REPLICA_ASSIGNMENT,
                        "The number of a partition is not negative.");
            return false;
        }
        if (!plan_read_replicas(&assignments[i], given->broker_ids, given->broker_ids_count,
                                problem)) {
            return false;
        }
        assignments[i].partition = (uint32_t)given->partition_index;
    }
    return true;
}

static struct uuid new_topic_id(const struct request *request, const requested_topic *topic)
{
    uint64_t random[2];
    io_random_secure(request->shard->loop, random, sizeof(random));
    struct uuid id = uuid_from_random(random[0], random[1]);
    if (topic->is_registry && request->client->is_broker) {
        internal_topic_mark_schemas(&id);
    }
    return id;
}

static void create_topics_plan(struct metadata_write *write, uint32_t position,
                               struct metadata_plan *plan)
{
    const struct create_topics_request *body = write->body;
    const requested_topic *topic = &body->topics[position];
    struct broker_shard *shard = write->request->shard;
    if (shard->is_short_of_space) {
        plan_refuse(&plan->problem, WIRE_ERROR_KAFKA_STORAGE_ERROR,
                    "The controller's disk is nearly full: free disk space, then try again.");
        return;
    }
    if (deleted_name_is_reserved(shard, topic->name)) {
        plan_refuse(&plan->problem, WIRE_ERROR_REQUEST_TIMED_OUT,
                    "A broker has not yet learned that the earlier topic of this name is deleted: "
                    "try again, or run `flotilla cluster health`.");
        return;
    }
    struct topic_config_entry *configs =
        metadata_plan_allocate(write, plan, topic->configs_count, sizeof *configs);
    struct cluster_assignment *assignments =
        metadata_plan_allocate(write, plan, topic->assignments_count, sizeof *assignments);
    if (configs == NULL || assignments == NULL ||
        !read_assignments(topic, assignments, &plan->problem)) {
        return;
    }
    for (int32_t i = 0; i < topic->configs_count; i++) {
        configs[i] = (struct topic_config_entry){
            topic->configs[i].name.data, topic->configs[i].name.length,
            topic->configs[i].value.data, topic->configs[i].value.length};
        if (!delay_access_check(write->request, NULL, &configs[i], &plan->problem)) {
            return;
        }
    }
    uint32_t live[CLUSTER_BROKERS_MAX];
    struct cluster_topic_request request = {
        .name = topic->name.data,
        .name_length = (size_t)topic->name.length,
        .id = new_topic_id(write->request, topic),
        .partition_count = topic->num_partitions,
        .replication_factor = topic->replication_factor,
        .assignments = assignments,
        .assignment_count = (size_t)topic->assignments_count,
        .config = configs,
        .config_count = (size_t)topic->configs_count,
        .default_partition_count = shard->config->default_partitions,
        .default_replication_factor = (int32_t)replication_factor_default(shard),
        .live_brokers = live,
        .live_broker_count = controller_live_brokers(shard, live, CLUSTER_BROKERS_MAX),
        .hints = controller_placement_hints(shard),
    };
    cluster_plan_create_topic(shard->metadata, &request, &plan->record, &plan->problem);
    plan->partition_count = (uint32_t)partition_count_of(shard, topic);
}

/* ---- The response ---- */

/* Copies the topic's own values.  Leaves the list null when the request's budget is used up. */
static void describe_configs(struct request *request, const struct topic_config *overrides,
                             topic_result *result)
{
    size_t count = topic_config_row_count();
    result->configs = arena_allocate_array(&request->arena, count, sizeof *result->configs);
    result->configs_count = result->configs != NULL ? 0 : -1;
    for (size_t i = 0; i < count && result->configs_count >= 0; i++) {
        const struct topic_config_row *row = topic_config_row(i);
        if (!topic_config_is_listed(overrides, row)) {
            continue;
        }
        struct config_value values[CONFIG_VALUES_MAX];
        (void)effective_config_values(request->shard, overrides, row, values);
        const char *text = values[0].source == CONFIG_SOURCE_TOPIC
                               ? arena_copy_text(&request->arena, values[0].text)
                               : values[0].text;
        result->configs[result->configs_count++] =
            (struct create_topics_response_creatable_topic_configs){
                .name = wire_string_from(row->name),
                .value = wire_string_from(text),
                .config_source = (int8_t)values[0].source,
            };
        if (text == NULL) {
            result->configs_count = -1;
        }
    }
}

/* Describes the valid topic that a request with validate_only would create. */
static void describe_validated(struct request *request, const requested_topic *topic,
                               topic_result *result)
{
    struct topic_config overrides = {0};
    for (int32_t i = 0; i < topic->configs_count; i++) {
        struct wire_string name = topic->configs[i].name;
        struct wire_string value = topic->configs[i].value;
        topic_config_set(&overrides, topic_config_find(name.data, (size_t)name.length), value.data,
                         (size_t)value.length);
    }
    result->num_partitions = partition_count_of(request->shard, topic);
    result->replication_factor = (int16_t)replication_factor_of(request->shard, topic);
    describe_configs(request, &overrides, result);
    topic_config_clear(&overrides);
}

static void describe_topic(const struct topic_growth *growth, uint32_t position,
                           topic_result *result)
{
    const struct create_topics_request *body = growth->write.body;
    struct request *request = growth->write.request;
    const struct cluster_topic *topic =
        cluster_topic_find_id(request->shard->metadata, &growth->items[position].topic_id);
    create_topics_response_creatable_topic_result_init(result);
    result->name = body->topics[position].name;
    metadata_result_put(result, &growth->write.results[position]);
    if (topic != NULL) {
        result->topic_id = topic->id;
    } else if (!body->validate_only || result->error_code != WIRE_ERROR_NONE) {
        return;
    }
    if (!access_allows(request, ACCESS_TOPIC_DETAILS, result->name)) {
        result->topic_config_error_code = WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
    } else if (topic != NULL) {
        result->num_partitions = (int32_t)topic->partition_count;
        result->replication_factor = (int16_t)topic->partitions[0].replica_count;
        describe_configs(request, &topic->config, result);
    } else {
        describe_validated(request, &body->topics[position], result);
    }
}

static void respond(struct metadata_write *write)
{
    struct request *request = write->request;
    struct create_topics_response response = {
        .throttle_time_ms = quota_mutations_delay_ms(request->shard, &write->mutations)};
    response.topics = request_allocate(request, write->count, sizeof *response.topics);
    if (response.topics == NULL) {
        return;
    }
    for (uint32_t i = 0; i < write->count; i++) {
        if (!write->results[i].is_duplicate) {
            describe_topic(container_of(write, struct topic_growth, write), i,
                           &response.topics[response.topics_count++]);
        }
    }
    create_topics_respond(request, &response);
}

/* ---- The request ---- */

struct name_wait {
    struct delayed_operation condition;
    struct topic_growth *growth;
};

static bool are_names_free(const struct topic_growth *growth)
{
    const struct broker_shard *shard = growth->write.request->shard;
    for (uint32_t i = 0; controller_is_leader(shard) && i < growth->write.count; i++) {
        if (deleted_name_is_reserved(shard, growth->items[i].name)) {
            return false;
        }
    }
    return true;
}

static bool name_wait_holds(struct delayed_operation *condition)
{
    return are_names_free(container_of(condition, struct name_wait, condition)->growth);
}

static void run(struct topic_growth *growth)
{
    const struct create_topics_request *body = growth->write.body;
    topic_growth_run(growth, body->timeout_ms, body->validate_only);
}

static void name_wait_done(struct delayed_operation *condition, bool in_time)
{
    (void)in_time; /* the plan refuses each name that is still reserved */
    run(container_of(condition, struct name_wait, condition)->growth);
}

static void await_names(struct topic_growth *growth, int32_t timeout_ms)
{
    struct request *request = growth->write.request;
    struct name_wait *wait = request_allocate(request, 1, sizeof *wait);
    if (wait == NULL) {
        return;
    }
    int32_t wait_ms = timeout_ms < NAME_WAIT_MS_MIN   ? NAME_WAIT_MS_MIN
                      : timeout_ms > NAME_WAIT_MS_MAX ? NAME_WAIT_MS_MAX
                                                      : timeout_ms;
    *wait = (struct name_wait){{.holds = name_wait_holds, .done = name_wait_done}, growth};
    delayed_operation_start(request->shard, &wait->condition,
                            io_now_ns(request->shard->loop) + (uint64_t)wait_ms * NS_PER_MS);
}

void api_create_topics(struct request *request, struct create_topics_request *body)
{
    static const struct metadata_write_type type = {
        .authorize = topic_growth_authorize,
        .plan = create_topics_plan,
        .committed = topic_growth_committed,
        .respond = respond,
        .failure_message =
            "The controller did not commit the topic: check whether it exists, then try again.",
        .throttling_error_version = 6,
    };
    struct topic_growth *growth = topic_growth_new(&type, request, body, body->topics_count);
    if (growth == NULL) {
        return;
    }
    growth->late_message = "The topic exists, but not all of its partitions have a leader yet.";
    for (int32_t i = 0; i < body->topics_count; i++) {
        growth->items[i].name = body->topics[i].name;
    }
    if (are_names_free(growth)) {
        run(growth);
    } else {
        await_names(growth, body->timeout_ms);
    }
}

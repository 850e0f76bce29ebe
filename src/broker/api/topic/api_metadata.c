/* SPDX-License-Identifier: Apache-2.0
 *
 * api_metadata.c -- Metadata: lists brokers, topics and partition leaders from this broker's copy
 * of the metadata.
 *
 * The handler creates a missing topic when both the config and the client allow it.  The response
 * never guesses: an unknown leader is -1 with LEADER_NOT_AVAILABLE, and a leader epoch is the Raft
 * term or -1.
 *
 * Locality: the shard of the request.
 */
#include "base/time_units.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/leader_endpoints.h"
#include "broker/api/topic/partition_status.h"
#include "broker/connection/connection.h"
#include "broker/connection/listener_address.h"
#include "broker/controller/advertised_controller.h"
#include "broker/controller/first_metadata.h"
#include "broker/remote/topic_creation.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "cluster/internal_topic.h"
#include "wire/metadata.h"

#include "base/assert.h"
#include "base/list.h"
#include "base/map.h"
#include "broker/fault/request_faults.h"
#include "broker/peer/live_brokers.h"

/* Delays a response while a requested partition elects its leader.  Most elections end within this
 * time, and a client that learns of no leader waits much longer before it asks again. */
#define LEADER_WAIT_MS 300
/* Delays a response while a partition has never had a leader, because its topic is new.  A busy
 * broker may need longer to start it, and clients that have just created a topic take a missing
 * leader for a failure. */
#define FIRST_LEADER_WAIT_MS 2000
/* Delays a response that names another broker as a leader.  Clients ask when their connection to a
 * leader has closed.  When a process dies, the kernel closes its connections one after the other,
 * so the client may notice some milliseconds before this broker does.  A client that is sent to the
 * dead leader again waits a second before its next request. */
#define DEATH_NOTICE_MS 10
/* Limit for the topics that one request can create. */
#define CREATIONS_MAX 100
/* Up to this version, a request has no flag for the creation of topics and allows it. */
#define FLAGLESS_MAX_VERSION 3
#define LISTENER_ERROR_MIN_VERSION 6

typedef struct metadata_request_metadata_request_topic requested_topic;

struct metadata_work {
    struct request *request;
    struct metadata_request *body;
    struct topic_creation creation;
    struct delayed_operation notice;  /* see DEATH_NOTICE_MS */
    struct delayed_operation leaders; /* see LEADER_WAIT_MS */
    int32_t awaited_topic; /* place in the request at which the search for leaders continues */
    uint32_t awaited_partition;
    bool is_complete; /* false: the request's budget is used up */
};

/* ---- The response ---- */

static void *allocate(struct metadata_work *work, size_t count, size_t size)
{
    void *memory = arena_allocate_array(&work->request->arena, count, size);
    work->is_complete = work->is_complete && memory != NULL;
    return memory;
}

static void describe_brokers(struct metadata_work *work, struct metadata_response *response)
{
    const struct broker_shard *shard = work->request->shard;
    response->brokers =
        allocate(work, cluster_broker_count(shard->metadata), sizeof(*response->brokers));
    size_t position = 0;
    const struct cluster_broker *broker;
    while (work->is_complete &&
           (broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        struct listener_address address;
        /* A client that forgets the others would be cut off together with this broker. */
        if ((!broker_is_running(shard, broker->id) && !broker_may_be_running(shard, broker->id)) ||
            !listener_address_find(work->request, broker, &address)) {
            continue;
        }
        struct metadata_response_metadata_response_broker *node =
            &response->brokers[response->brokers_count++];
        metadata_response_metadata_response_broker_init(node);
        node->node_id = (int32_t)broker->id;
        node->host = wire_string_from(address.host);
        node->port = address.port;
        node->rack = wire_string_from(broker->rack[0] == '\0' ? NULL : broker->rack);
    }
}

static void describe_partition(struct metadata_work *work,
                               const struct cluster_partition *partition,
                               struct metadata_response_metadata_response_partition *result)
{
    struct partition_status status;
    if (!partition_status_for(work->request, partition, &status)) {
        work->is_complete = false;
        return;
    }
    if (status.error == WIRE_ERROR_LISTENER_NOT_FOUND &&
        work->request->version < LISTENER_ERROR_MIN_VERSION) {
        status.error = WIRE_ERROR_LEADER_NOT_AVAILABLE;
    }
    partition_status_put(result, &status);
}

static void describe_topic(struct metadata_work *work, const struct cluster_topic *topic,
                           struct metadata_response_metadata_response_topic *result)
{
    metadata_response_metadata_response_topic_init(result);
    result->name = (struct wire_string){topic->name, (int32_t)topic->name_length};
    result->topic_id = topic->id;
    result->is_internal = topic->is_internal;
    if (work->body->include_topic_authorized_operations) {
        result->topic_authorized_operations = access_topic_operations(work->request, result->name);
    }
    result->partitions = allocate(work, topic->partition_count, sizeof(*result->partitions));
    for (uint32_t i = 0; work->is_complete && i < topic->partition_count; i++) {
        metadata_response_metadata_response_partition_init(&result->partitions[i]);
        result->partitions[i].partition_index = (int32_t)i;
        describe_partition(work, &topic->partitions[i], &result->partitions[i]);
    }
    result->partitions_count = work->is_complete ? (int32_t)topic->partition_count : 0;
}

static void describe_all_topics(struct metadata_work *work, struct metadata_response *response)
{
    const struct cluster_metadata *metadata = work->request->shard->metadata;
    response->topics = allocate(work, cluster_topic_count(metadata), sizeof(*response->topics));
    size_t position = 0;
    const struct cluster_topic *topic;
    while (work->is_complete && (topic = cluster_topic_next(metadata, &position)) != NULL) {
        if (access_allows(work->request, ACCESS_TOPIC, topic_place_name(topic))) {
            describe_topic(work, topic, &response->topics[response->topics_count++]);
        }
    }
}

static bool is_by_id(const requested_topic *requested)
{
    return requested->name.length < 0 || !uuid_is_zero(&requested->topic_id);
}

/* Returns the topic at a position of the request, or NULL when it is unknown or hidden from the
 * client.  A wait for the leaders of a hidden topic would show that the topic exists. */
static const struct cluster_topic *find_requested(const struct metadata_work *work,
                                                  int32_t position)
{
    require(position >= 0 && position < work->body->topics_count);
    const struct broker_shard *shard = work->request->shard;
    const requested_topic *requested = &work->body->topics[position];
    enum wire_error error = WIRE_ERROR_NONE;
    const struct cluster_topic *topic = is_by_id(requested)
                                            ? topic_place_by_id(shard, &requested->topic_id, &error)
                                            : topic_place_by_name(shard, requested->name, &error);
    return topic != NULL && access_allows(work->request, ACCESS_TOPIC, topic_place_name(topic))
               ? topic
               : NULL;
}

static bool wants_creation(const struct metadata_work *work)
{
    const struct broker_shard *shard = work->request->shard;
    bool client_allows =
        work->request->version <= FLAGLESS_MAX_VERSION || work->body->allow_auto_topic_creation;
    return client_allows && shard->config->auto_create_topics && shard->metadata_is_loaded;
}

/* Returns the position of the name among the topics being created, or -1. */
static int32_t find_creation(const struct topic_creation *creation, struct wire_string name)
{
    for (int32_t i = 0; i < creation->count; i++) {
        if (wire_string_same(creation->names[i], name)) {
            return i;
        }
    }
    return -1;
}

/* Chooses the error for an unknown name: denied, invalid, being created, or unknown. */
static enum wire_error unknown_topic_error(const struct metadata_work *work,
                                           struct wire_string name, enum wire_error error)
{
    if (error == WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED ||
        (wants_creation(work) &&
         access_check(work->request, ACCESS_NEW_TOPIC, name) != WIRE_ERROR_NONE)) {
        return WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
    if (cluster_topic_name_error(name.data, (size_t)name.length) != NULL) {
        return WIRE_ERROR_INVALID_TOPIC_EXCEPTION;
    }
    int32_t position = find_creation(&work->creation, name);
    if (position < 0) {
        return error;
    }
    enum wire_error creation_error = work->creation.errors[position];
    return creation_error == WIRE_ERROR_NONE ? WIRE_ERROR_LEADER_NOT_AVAILABLE : creation_error;
}

static void describe_requested_topics(struct metadata_work *work,
                                      struct metadata_response *response)
{
    response->topics = allocate(work, (size_t)work->body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; work->is_complete && i < work->body->topics_count; i++) {
        const requested_topic *requested = &work->body->topics[i];
        struct metadata_response_metadata_response_topic *result =
            &response->topics[response->topics_count++];
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic =
            is_by_id(requested)
                ? topic_place_allowed_by_id(work->request, &requested->topic_id, &error)
                : topic_place_allowed(work->request, requested->name, &error);
        if (topic != NULL) {
            describe_topic(work, topic, result);
            continue;
        }
        metadata_response_metadata_response_topic_init(result);
        result->name = requested->name;
        result->topic_id = requested->topic_id;
        result->error_code =
            (int16_t)(is_by_id(requested) ? error
                                          : unknown_topic_error(work, requested->name, error));
        if (work->body->include_topic_authorized_operations && !is_by_id(requested) &&
            result->error_code != WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED) {
            result->topic_authorized_operations =
                access_topic_operations(work->request, requested->name);
        }
    }
}

static bool wants_all(const struct metadata_work *work)
{
    return work->body->topics_count < 0 ||
           (work->request->version == 0 && work->body->topics_count == 0);
}

static void respond(struct metadata_work *work)
{
    struct request *request = work->request;
    const struct broker_shard *shard = request->shard;
    char cluster_id[UUID_TEXT_LENGTH + 1];
    struct metadata_response response;
    metadata_response_init(&response);
    work->is_complete = true;

    response.controller_id = leader_endpoints_controller(request);
    if (work->body->include_cluster_authorized_operations) {
        response.cluster_authorized_operations = access_cluster_operations(request);
    }
    struct uuid id = advertised_cluster_id(shard);
    response.cluster_id = wire_string_from(uuid_format(&id, cluster_id));
    describe_brokers(work, &response);
    if (wants_all(work)) {
        describe_all_topics(work, &response);
    } else {
        describe_requested_topics(work, &response);
    }
    if (work->is_complete) {
        connection_refer_client(request, broker_is_isolated(shard));
        metadata_respond(request, &response);
    } else {
        request_drop_over_budget(request);
    }
}

/* ---- Waiting for an election ---- */

static bool are_elections_over(struct delayed_operation *condition)
{
    struct metadata_work *work = container_of(condition, struct metadata_work, leaders);
    for (int32_t i = 0; i < work->body->topics_count; i++) {
        int32_t place = (work->awaited_topic + i) % work->body->topics_count;
        const struct cluster_topic *topic = find_requested(work, place);
        if (topic != NULL &&
            topic_place_expects_leaders(work->request->shard, topic, &work->awaited_partition)) {
            work->awaited_topic = place;
            return false;
        }
    }
    return true;
}

static bool expects_first_leader(const struct broker_shard *shard,
                                 const struct cluster_topic *topic)
{
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        uint64_t raft_group_id = topic->partitions[i].raft_group_id;
        if (topic_place_leader(shard, raft_group_id).epoch <= 0 &&
            topic_place_expects_leader(shard, raft_group_id)) {
            return true;
        }
    }
    return false;
}

static uint64_t leader_wait_ms(const struct metadata_work *work)
{
    /* An isolated broker hears of no election, so its client should ask another one soon. */
    if (broker_is_isolated(work->request->shard)) {
        return 0;
    }
    for (int32_t i = 0; i < work->body->topics_count; i++) {
        const struct cluster_topic *topic = find_requested(work, i);
        if (topic != NULL && expects_first_leader(work->request->shard, topic)) {
            return FIRST_LEADER_WAIT_MS;
        }
    }
    return LEADER_WAIT_MS;
}

static void waited_for_leaders(struct delayed_operation *condition, bool in_time)
{
    (void)in_time;
    respond(container_of(condition, struct metadata_work, leaders));
}

static void wait_for_leaders(struct metadata_work *work)
{
    struct broker_shard *shard = work->request->shard;
    if (are_elections_over(&work->leaders)) {
        respond(work);
        return;
    }
    work->leaders.holds = are_elections_over;
    work->leaders.done = waited_for_leaders;
    delayed_operation_start(shard, &work->leaders,
                            io_now_ns(shard->loop) + leader_wait_ms(work) * NS_PER_MS);
}

/* ---- Waiting for news of a dead leader ---- */

/* Returns true when the response would name another broker as a leader, and would satisfy the
 * client.  A client that finds a partition without a leader asks again soon in any case. */
static bool needs_death_notice(const struct metadata_work *work)
{
    const struct broker_shard *shard = work->request->shard;
    bool names_another = false;
    for (int32_t i = 0; i < work->body->topics_count; i++) {
        const struct cluster_topic *topic = find_requested(work, i);
        for (uint32_t j = 0; topic != NULL && j < topic->partition_count; j++) {
            int32_t leader = topic_place_leader(shard, topic->partitions[j].raft_group_id).id;
            if (leader < 0) {
                return false;
            }
            names_another = names_another || leader != (int32_t)shard->broker_id;
        }
    }
    return names_another;
}

/* Always false: only the passing of time shows that a leader has not died. */
static bool never_holds(struct delayed_operation *condition)
{
    (void)condition;
    return false;
}

static void waited_for_notice(struct delayed_operation *condition, bool in_time)
{
    (void)in_time;
    wait_for_leaders(container_of(condition, struct metadata_work, notice));
}

static void respond_with_leaders(struct metadata_work *work)
{
    struct broker_shard *shard = work->request->shard;
    if (wants_all(work)) {
        respond(work);
        return;
    }
    if (!needs_death_notice(work)) {
        wait_for_leaders(work);
        return;
    }
    work->notice.holds = never_holds;
    work->notice.done = waited_for_notice;
    delayed_operation_start(shard, &work->notice,
                            io_now_ns(shard->loop) + DEATH_NOTICE_MS * NS_PER_MS);
}

/* ---- Creating missing topics ---- */

static void metadata_created(struct topic_creation *creation)
{
    respond(creation->context);
}

/* The broker creates the topic with its own rights, so this is the only check of the client's. */
static bool may_create(const struct request *request, struct wire_string name)
{
    return access_allows(request, ACCESS_TOPIC, name) &&
           access_allows(request, ACCESS_NEW_TOPIC, name);
}

/* Lists the topics to create.  Returns false when there are none. */
static bool plan_creation(struct metadata_work *work)
{
    const struct cluster_metadata *metadata = work->request->shard->metadata;
    struct arena *arena = &work->request->arena;
    struct topic_creation *creation = &work->creation;
    for (int32_t i = 0; i < work->body->topics_count && creation->count < CREATIONS_MAX; i++) {
        const requested_topic *requested = &work->body->topics[i];
        if (is_by_id(requested) ||
            cluster_topic_name_error(requested->name.data, (size_t)requested->name.length) !=
                NULL ||
            cluster_topic_find(metadata, requested->name.data, (size_t)requested->name.length) !=
                NULL ||
            find_creation(creation, requested->name) >= 0 ||
            !may_create(work->request, requested->name) ||
            fault_check(work->request, ACCESS_TOPIC, requested->name) != WIRE_ERROR_NONE) {
            continue;
        }
        if (creation->names == NULL) {
            creation->names =
                arena_allocate_array(arena, CREATIONS_MAX, sizeof(struct wire_string));
            creation->errors = arena_allocate_array(arena, CREATIONS_MAX, sizeof(enum wire_error));
        }
        if (creation->names == NULL || creation->errors == NULL) {
            break;
        }
        creation->names[creation->count++] = requested->name;
    }
    return creation->count > 0;
}

/* Returns the id or name by which the request names the topic; *bytes is its length. */
static const void *key_of(const requested_topic *requested, size_t *bytes)
{
    if (is_by_id(requested)) {
        *bytes = sizeof(requested->topic_id);
        return &requested->topic_id;
    }
    *bytes = (size_t)requested->name.length;
    return requested->name.data;
}

/* Keeps each topic once, however often the request names it. */
static void drop_repeated(struct metadata_request *body)
{
    struct map seen; /* borrows its keys from the topics that stay */
    int32_t left = 0;
    map_init(&seen);
    for (int32_t i = 0; i < body->topics_count; i++) {
        size_t bytes = 0;
        const void *key = key_of(&body->topics[i], &bytes);
        if (map_get_bytes(&seen, key, bytes) == NULL) {
            body->topics[left] = body->topics[i];
            key = key_of(&body->topics[left++], &bytes);
            map_put_bytes(&seen, key, bytes, body);
        }
    }
    map_free(&seen);
    body->topics_count = left;
}

static void serve(struct request *request, void *body)
{
    struct metadata_work *work = request_allocate(request, 1, sizeof *work);
    if (work == NULL) {
        return;
    }
    work->body = body;
    if (work->body->topics_count > 1) {
        drop_repeated(body);
    }
    work->request = request;
    if (wants_creation(work) && plan_creation(work)) {
        work->creation.shard = request->shard;
        work->creation.cause = request;
        work->creation.arena = &request->arena;
        work->creation.done = metadata_created;
        work->creation.context = work;
        topic_creation_start(&work->creation);
        return;
    }
    respond_with_leaders(work);
}

void api_metadata(struct request *request, struct metadata_request *body)
{
    first_metadata_await(request, body, serve);
}

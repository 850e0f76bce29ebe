/* SPDX-License-Identifier: Apache-2.0
 *
 * api_find_coordinator.c -- FindCoordinator: names the broker that coordinates a consumer group or
 * a transactional id.
 *
 * The coordinator is the leader of the key's partition of an internal topic.  The first request
 * creates that topic.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/connection/connection.h"
#include "broker/connection/listener_address.h"
#include "broker/peer/live_brokers.h"
#include "broker/remote/topic_creation.h"
#include "broker/route/coordinator_kind.h"
#include "broker/route/delayed_operation.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/error.h"
#include "wire/find_coordinator.h"

/* From this version on a request may have several keys, in another form. */
#define BATCH_MIN_VERSION 4
#define KEY_TYPE_SHARE 2
/* Delays a response while a coordinator is elected.  Some clients end a transaction at any error.
 */
#define LEADER_WAIT_NS 500000000ull

typedef struct find_coordinator_response_coordinator found_coordinator;

struct find_work {
    struct request *request;
    int8_t key_type;
    const struct wire_string *keys;
    int32_t key_count;
    const struct internal_topic *topic; /* NULL: the key type has none */
    struct topic_creation creation;
    struct wire_string topic_name;
    enum wire_error topic_error;
    struct delayed_operation leaders;
    int32_t awaited_key; /* position of the first key whose election may still run */
};

/* ---- One key ---- */

static void set_unavailable(found_coordinator *found, enum wire_error error, const char *message)
{
    found->node_id = -1;
    found->host = wire_string_from("");
    found->port = -1;
    found->error_code = (int16_t)error;
    found->error_message = wire_string_from(message);
}

static void find_leader(const struct request *request, uint64_t raft_group,
                        found_coordinator *found)
{
    const struct broker_shard *shard = request->shard;
    struct topic_place_leader leader = topic_place_leader(shard, raft_group);
    const struct cluster_broker *broker =
        leader.id >= 0 ? cluster_broker_find(shard->metadata, (uint32_t)leader.id) : NULL;
    if (broker == NULL) {
        set_unavailable(found, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE,
                        "The coordinator's partition has no leader: try again.");
        return;
    }
    struct listener_address address;
    if (!listener_address_find(request, broker, &address)) {
        set_unavailable(found, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE,
                        "The coordinator lacks this listener: give it to every broker.");
        return;
    }
    found->node_id = leader.id;
    found->host = wire_string_from(address.host);
    found->port = address.port;
}

static void find_coordinator(const struct find_work *work, struct wire_string key,
                             found_coordinator *found)
{
    struct broker_shard *shard = work->request->shard;
    const struct coordinator_kind *kind = &coordinator_kinds[work->topic->id];
    enum wire_error error = access_check(work->request, kind->key_target, key);
    if (error != WIRE_ERROR_NONE) {
        set_unavailable(found, error, wire_error_text(error));
        return;
    }
    uint64_t raft_group = coordinator_raft_group(shard, work->topic->id, key, &error);
    if (raft_group != 0) {
        find_leader(work->request, raft_group, found);
    } else {
        error = WIRE_ERROR_COORDINATOR_NOT_AVAILABLE; /* clients expect no other error here */
        set_unavailable(found, error, wire_error_text(error));
    }
}

static void find(const struct find_work *work, struct wire_string key, found_coordinator *found)
{
    find_coordinator_response_coordinator_init(found);
    found->key = key;
    if (work->topic != NULL) {
        find_coordinator(work, key, found);
    } else if (work->key_type == KEY_TYPE_SHARE) {
        set_unavailable(found, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE,
                        "Only brokers read and write the state of share groups.");
    } else {
        set_unavailable(found, WIRE_ERROR_INVALID_REQUEST, "The key type is unknown.");
    }
}

/* ---- The response ---- */

static void respond(struct find_work *work)
{
    struct request *request = work->request;
    found_coordinator *found = request_allocate(request, (size_t)work->key_count, sizeof *found);
    if (found == NULL) {
        return;
    }
    for (int32_t i = 0; i < work->key_count; i++) {
        find(work, work->keys[i], &found[i]);
    }
    struct find_coordinator_response response = {.coordinators = found,
                                                 .coordinators_count = work->key_count};
    if (request->version < BATCH_MIN_VERSION) {
        response.error_code = found->error_code;
        response.error_message = found->error_code != WIRE_ERROR_NONE
                                     ? found->error_message
                                     : wire_string_from("NONE"); /* Kafka's text for no error */
        response.node_id = found->node_id;
        response.host = found->host;
        response.port = found->port;
    }
    connection_refer_client(request, broker_is_isolated(request->shard));
    find_coordinator_respond(request, &response);
}

/* ---- Waiting for an election ---- */

static bool are_elections_over(struct delayed_operation *condition)
{
    struct find_work *work = container_of(condition, struct find_work, leaders);
    for (; work->awaited_key < work->key_count; work->awaited_key++) {
        uint64_t raft_group = internal_topic_raft_group(
            work->request->shard->metadata, work->topic->id, work->keys[work->awaited_key]);
        if (raft_group != 0 && topic_place_expects_leader(work->request->shard, raft_group)) {
            return false;
        }
    }
    return true;
}

static void waited_for_leaders(struct delayed_operation *condition, bool in_time)
{
    (void)in_time;
    respond(container_of(condition, struct find_work, leaders));
}

static void wait_for_leaders(struct find_work *work)
{
    struct broker_shard *shard = work->request->shard;
    work->leaders.holds = are_elections_over;
    work->leaders.done = waited_for_leaders;
    delayed_operation_start(shard, &work->leaders, io_now_ns(shard->loop) + LEADER_WAIT_NS);
}

/* ---- The topic ---- */

static void find_coordinator_created(struct topic_creation *creation)
{
    respond(creation->context);
}

/* Returns true only when the metadata is loaded and has no such topic. */
static bool topic_is_missing(const struct broker_shard *shard, struct wire_string name)
{
    enum wire_error error = WIRE_ERROR_NONE;
    return topic_place_by_name(shard, name, &error) == NULL &&
           error == WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
}

static bool may_see_a_key(const struct find_work *work, enum access_target target)
{
    for (int32_t i = 0; i < work->key_count; i++) {
        if (access_allows(work->request, target, work->keys[i])) {
            return true;
        }
    }
    return false;
}

static void create_topic(struct find_work *work)
{
    work->topic_name = work->topic->name;
    work->creation = (struct topic_creation){.shard = work->request->shard,
                                             .arena = &work->request->arena,
                                             .names = &work->topic_name,
                                             .errors = &work->topic_error,
                                             .count = 1,
                                             .done = find_coordinator_created,
                                             .context = work};
    topic_creation_start(&work->creation);
}

void api_find_coordinator(struct request *request, struct find_coordinator_request *body)
{
    struct find_work *work = request_allocate(request, 1, sizeof *work);
    if (work == NULL) {
        return;
    }
    bool is_batch = request->version >= BATCH_MIN_VERSION;
    work->request = request;
    work->key_type = body->key_type;
    work->keys = is_batch ? body->coordinator_keys : &body->key;
    work->key_count = is_batch ? body->coordinator_keys_count : 1;
    work->topic = internal_topic_of_coordinator(work->key_type);
    bool is_served = work->topic != NULL;
    if (is_served && topic_is_missing(request->shard, work->topic->name) &&
        may_see_a_key(work, coordinator_kinds[work->topic->id].key_target)) {
        create_topic(work);
    } else if (is_served && !are_elections_over(&work->leaders)) {
        wait_for_leaders(work);
    } else {
        respond(work);
    }
}

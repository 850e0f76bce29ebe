/* SPDX-License-Identifier: Apache-2.0
 *
 * registration.c -- see registration.h.
 */
#include "broker/controller/registration.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/connection/descriptor_room.h"
#include "broker/connection/request.h"
#include "broker/controller/first_admin.h"
#include "broker/controller/forward.h"
#include "broker/peer/peer_dial.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"
#include "wire/register_broker.h"

#include <string.h>

#define RETRY_NS 200000000ull
#define TIMEOUT_MS 10000
#define LEADERLESS_NS 10000000000ull

struct registration {
    struct broker_shard *shard;
    struct io_timer timer;
    uint64_t leaderless_ns; /* since when there is no controller leader; 0: there is one */
    bool is_pending;
    bool is_stopping;
};

bool registration_is_done(const struct broker_shard *shard)
{
    const struct cluster_broker *self = cluster_broker_find(shard->metadata, shard->broker_id);
    return self != NULL && uuid_equal(&self->incarnation, &shard->broker->incarnation);
}

/* The broker was removed from the cluster while it ran or was down, and learns it only now. */
static void refused(struct broker_shard *shard)
{
    if (!registration_is_done(shard)) {
        broker_give_up("this broker is no longer part of the cluster");
    }
    trace_info("This broker has left the cluster and stops: its data directory can be deleted");
    broker_request_stop(shard->broker);
}

/* Returns true when this broker has had no controller leader for long.  The group may have
 * removed the broker before it heard that it had left the cluster.  So the broker has to ask. */
static bool lacks_leader(struct registration *registration)
{
    const struct broker_shard *shard = registration->shard;
    uint64_t now_ns = io_now_ns(shard->loop);
    bool runs = replica_group_is_running(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    const struct replica_group *group =
        runs ? replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID) : NULL;
    if (group == NULL || replica_leadership(group).leader != 0) {
        registration->leaderless_ns = 0;
    } else if (registration->leaderless_ns == 0) {
        registration->leaderless_ns = now_ns;
    }
    return registration->leaderless_ns != 0 &&
           now_ns - registration->leaderless_ns >= LEADERLESS_NS;
}

static void responded(void *context, enum wire_error error, struct wire_cursor *cursor)
{
    struct registration *registration = context;
    struct register_broker_response response;
    registration->is_pending = false;
    if (error != WIRE_ERROR_NONE || !register_broker_response_decode(&response, 0, cursor) ||
        response.error_code == WIRE_ERROR_NONE) {
        return;
    }
    trace_warn("registration was refused: %.*s", (int)response.message.length,
               response.message.data);
    if (response.error_code == WIRE_ERROR_STALE_BROKER_EPOCH) {
        broker_abandon_outdated(response.message);
    }
    if (response.error_code == WIRE_ERROR_DUPLICATE_BROKER_REGISTRATION) {
        broker_request_return(registration->shard->broker);
    }
    if (response.error_code == WIRE_ERROR_POLICY_VIOLATION) {
        broker_give_up("the cluster admits no more brokers");
    }
    if (response.error_code == WIRE_ERROR_BROKER_ID_NOT_REGISTERED && !registration->is_stopping) {
        refused(registration->shard);
    }
}

/* Names no endpoint when the address for clients tells everything. */
static void describe_listeners(const struct broker *broker, struct register_broker_request *request)
{
    const struct cluster_endpoint *endpoints = broker->endpoints;
    request->kafka_host = wire_string_from(endpoints[0].host);
    request->kafka_port = endpoints[0].port;
    if (broker->endpoint_count == 1 &&
        strcmp(endpoints[0].listener, CLUSTER_DEFAULT_LISTENER) == 0) {
        return;
    }
    for (size_t i = 0; i < broker->endpoint_count; i++) {
        request->endpoints[request->endpoints_count++] = (struct register_broker_request_endpoint){
            .listener = wire_string_from(endpoints[i].listener),
            .host = wire_string_from(endpoints[i].host),
            .port = endpoints[i].port,
        };
    }
}

static void describe_first_admin(const struct broker *broker,
                                 struct register_broker_request *request)
{
    if (broker->first_admin == NULL) {
        return;
    }
    request->first_admin = wire_string_from(broker->config->first_admin);
    for (size_t i = 0; i < CLUSTER_MECHANISMS; i++) {
        const struct scram_credential *from = &broker->first_admin->credentials[i];
        int32_t key_bytes = (int32_t)scram_key_bytes(from->hash);
        request->credentials[request->credentials_count++] =
            (struct register_broker_request_credential){
                .mechanism = (int8_t)from->hash,
                .iterations = (int32_t)from->iterations,
                .salt = {from->salt, (int32_t)from->salt_bytes},
                .stored_key = {from->stored_key, key_bytes},
                .server_key = {from->server_key, key_bytes},
            };
    }
}

static void send_request(struct registration *registration)
{
    struct broker_shard *shard = registration->shard;
    const struct broker_config *config = shard->config;
    struct register_broker_request request;
    struct register_broker_request_endpoint endpoints[CLUSTER_ENDPOINTS_MAX];
    struct register_broker_request_credential credentials[CLUSTER_MECHANISMS];
    register_broker_request_init(&request);
    request.broker_id = shard->broker_id;
    request.incarnation = shard->broker->incarnation;
    request.endpoints = endpoints;
    describe_listeners(shard->broker, &request);
    request.credentials = credentials;
    describe_first_admin(shard->broker, &request);
    request.peer_host = wire_string_from(config->peer_advertised_host);
    request.peer_port = peer_port_advertised(shard);
    request.is_returning =
        registration_is_done(shard) ||
        atomic_load(&shard->broker->first_founded_group_id) != DATA_DIRECTORY_NO_LIMIT;
    struct cluster_directory directory = shard->broker->own_directory;
    request.directory_id = directory.id;
    request.first_start = (int64_t)directory.first_start;
    request.directory_starts = directory.starts;
    request.directory_starts_count = (int32_t)directory.start_count;
    request.replicas_max = descriptor_room_replicas(shard->broker->shard_count);
    request.rack = wire_string_from(config->rack != NULL ? config->rack : "");

    int16_t version = REGISTER_BROKER_VERSION_MAX;
    struct wire_writer body;
    wire_writer_init(&body, 256);
    register_broker_request_encode(&request, version, &body);
    registration->is_pending = true;
    forward_to_controller(shard, REGISTER_BROKER_TYPE, version, &body, TIMEOUT_MS, responded,
                          registration);
}

static void due(struct io_timer *timer)
{
    struct registration *registration = container_of(timer, struct registration, timer);
    struct broker_shard *shard = registration->shard;
    if (registration->is_stopping) {
        return;
    }
    io_timer_start(shard->loop, timer, io_now_ns(shard->loop) + RETRY_NS);
    bool is_done = registration_is_done(shard);
    bool lacks_leader_now = lacks_leader(registration);
    if (!registration->is_pending && (!is_done || lacks_leader_now)) {
        registration->leaderless_ns = 0;
        send_request(registration);
    }
}

static void registration_new(struct broker_shard *shard)
{
    struct registration *registration = memory_allocate_zeroed(sizeof *registration);
    registration->shard = shard;
    io_timer_init(&registration->timer, due);
    shard->registration = registration;
}

void registration_wake(struct registration *registration)
{
    if (registration != NULL && !registration->is_stopping) {
        io_timer_start(registration->shard->loop, &registration->timer,
                       io_now_ns(registration->shard->loop));
    }
}

static void registration_start(struct broker_shard *shard)
{
    registration_wake(shard->registration);
}

static void registration_stop(struct broker_shard *shard)
{
    shard->registration->is_stopping = true;
    io_timer_stop(shard->loop, &shard->registration->timer);
}

static bool registration_is_idle(const struct broker_shard *shard)
{
    return !shard->registration->is_pending;
}

static void registration_free(struct broker_shard *shard)
{
    require(registration_is_idle(shard));
    memory_free(shard->registration);
}

const struct shard_service registration_service = {
    .is_for_shard_0 = true,
    .make = registration_new,
    .start = registration_start,
    .stop = registration_stop,
    .is_idle = registration_is_idle,
    .free = registration_free,
};

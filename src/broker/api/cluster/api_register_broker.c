/* SPDX-License-Identifier: Apache-2.0
 *
 * api_register_broker.c -- RegisterBroker (1006), on the controller leader: registers a started
 * broker with its addresses.
 *
 * A broker repeats the request until the metadata shows its registration and the membership in the
 * controller group that comes with it (controller_maintenance.h).
 *
 * The controller refuses an unregistered broker that still runs or starts again: its data
 * directory no longer belongs to the cluster.  It also refuses a broker with an older copy of its
 * data directory (cluster_directory_judge()).
 *
 * A broker may bring a first administrator (first_admin.h).  The controller creates each such name
 * once in the life of the cluster, before the registration.
 *
 * The feature levels of a new cluster, or the floor of an old one, are committed first.
 *
 * Locality: shard 0.
 */
#include "base/trace.h"
#include "broker/api/api.h"
#include "broker/controller/feature_levels.h"
#include "broker/controller/metadata_write.h"
#include "broker/state/broker_process.h"
#include "cluster/security_plan.h"
#include "wire/register_broker.h"

/* A registration takes up to three records.  Each has a write of its own, which begins anew. */
enum step { STEP_BROKER, STEP_FEATURE_LEVELS, STEP_FIRST_ADMIN };

struct broker_write {
    struct metadata_write write;
    struct register_broker_request *body;
    struct cluster_broker broker;
    enum step step;
};

static bool read_broker(const struct register_broker_request *message,
                        struct cluster_broker *broker)
{
    broker->id = message->broker_id;
    broker->incarnation = message->incarnation;
    broker->kafka_port = message->kafka_port;
    broker->peer_port = message->peer_port;
    broker->replicas_max = message->replicas_max;
    for (int32_t i = 0; i < message->endpoints_count; i++) {
        const struct register_broker_request_endpoint *from = &message->endpoints[i];
        if (!cluster_broker_add_endpoint(broker, from->listener, from->host, from->port)) {
            return false;
        }
    }
    return wire_string_to_text(message->kafka_host, broker->kafka_host,
                               sizeof broker->kafka_host) &&
           wire_string_to_text(message->peer_host, broker->peer_host, sizeof broker->peer_host) &&
           wire_string_to_text(message->rack, broker->rack, sizeof broker->rack) &&
           cluster_directory_take(&broker->directory, &message->directory_id, message->first_start,
                                  message->directory_starts, message->directory_starts_count);
}

static bool is_registered(const struct broker_shard *shard, const struct cluster_broker *broker)
{
    const struct cluster_broker *known = cluster_broker_find(shard->metadata, broker->id);
    return known != NULL && uuid_equal(&known->incarnation, &broker->incarnation);
}

static void plan_first_admin(const struct broker_shard *shard,
                             const struct register_broker_request *body, struct metadata_plan *plan)
{
    struct cluster_credential credentials[CLUSTER_MECHANISMS] = {0};
    for (int32_t i = 0; i < body->credentials_count && i < CLUSTER_MECHANISMS; i++) {
        const struct register_broker_request_credential *from = &body->credentials[i];
        credentials[i] = (struct cluster_credential){
            .user = body->first_admin,
            .mechanism = from->mechanism,
            .iterations = from->iterations,
            .salt = from->salt,
            .stored_key = from->stored_key,
            .server_key = from->server_key,
        };
    }
    uint8_t secret[CLUSTER_SECRET_BYTES];
    io_random_secure(shard->loop, secret, sizeof secret);
    wire_writer_free(&plan->record); /* the registration, which is planned again afterwards */
    wire_writer_init(&plan->record, 512);
    if (!cluster_plan_first_admin(credentials, secret, &plan->record)) {
        plan_refuse(&plan->problem, WIRE_ERROR_INVALID_REQUEST,
                    "the credentials of first_admin are invalid");
    }
}

static void plan_step(struct metadata_write *write, uint32_t item, struct metadata_plan *plan)
{
    struct broker_write *registration = container_of(write, struct broker_write, write);
    const struct register_broker_request *body = registration->body;
    struct broker_shard *shard = write->request->shard;
    (void)item;
    if (is_registered(shard, &registration->broker)) {
        return;
    }
    if (body->is_returning && cluster_broker_find(shard->metadata, body->broker_id) == NULL) {
        plan_refuse(&plan->problem, WIRE_ERROR_BROKER_ID_NOT_REGISTERED, "%s",
                    cluster_directory_text(CLUSTER_DIRECTORY_LEFT));
        return;
    }
    if (feature_levels_write_first(shard, &plan->record)) {
        registration->step = STEP_FEATURE_LEVELS;
        return;
    }
    cluster_plan_register_broker(shard->metadata, &registration->broker,
                                 &shard->config->founding_cluster_id, &plan->record,
                                 &plan->problem);
    if (plan->problem.error == WIRE_ERROR_NONE && body->first_admin.length > 0 &&
        !cluster_had_first_admin(shard->metadata, body->first_admin)) {
        registration->step = STEP_FIRST_ADMIN;
        plan_first_admin(shard, body, plan);
    }
}

static void respond(struct metadata_write *write)
{
    const struct broker_write *registration = container_of(write, struct broker_write, write);
    const struct metadata_result *result = &write->results[0];
    struct request *request = write->request;
    bool is_first_admin = registration->step == STEP_FIRST_ADMIN;
    if (is_first_admin && result->error == WIRE_ERROR_NONE) {
        struct wire_string user = registration->body->first_admin;
        trace_info(
            "Security change from broker %u: its config has created the first administrator %.*s",
            request->peer_broker_id, (int)user.length, user.data);
    }
    if ((registration->step != STEP_BROKER && result->error == WIRE_ERROR_NONE) ||
        (is_first_admin && result->error == WIRE_ERROR_DUPLICATE_RESOURCE)) {
        api_register_broker(request, registration->body);
        return;
    }
    struct register_broker_response response = {
        .error_code = (int16_t)result->error,
        .message = wire_string_from(result->message != NULL ? result->message : ""),
    };
    register_broker_respond(request, &response);
}

void api_register_broker(struct request *request, struct register_broker_request *body)
{
    static const struct metadata_write_type type = {.plan = plan_step, .respond = respond};
    struct broker_write *registration = request_allocate(request, 1, sizeof *registration);
    if (registration == NULL ||
        !metadata_write_init(&registration->write, &type, request, body, 1)) {
        return;
    }
    registration->body = body;
    if (body->broker_id != request->peer_broker_id || !read_broker(body, &registration->broker)) {
        metadata_write_refuse(&registration->write, WIRE_ERROR_INVALID_REQUEST,
                              "a broker registers itself, with addresses");
    }
    metadata_write_run(&registration->write);
}

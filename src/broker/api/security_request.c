/* SPDX-License-Identifier: Apache-2.0
 *
 * security_request.c -- see security_request.h.
 */
#include "broker/api/security_request.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/access/access.h"
#include "broker/connection/client.h"
#include "broker/controller/controller.h"
#include "broker/controller/metadata_wait.h"
#include "broker/state/broker_shard.h"

#define RECORD_BYTES_MAX (4u << 20)
#define LOGGED_PRINCIPAL_BYTES 200 /* leaves room for the change in a line of the log */

/* A request that waits for its commit, with the response for the case of success. */
struct alteration {
    struct request *request;
    const struct security_request_type *type;
    const void *body;
    struct security_plan plan;
    struct wire_writer response;
    struct metadata_wait wait;
};

static const struct security_outcome accepted = {WIRE_ERROR_NONE, NULL};
static const struct security_outcome denied = {WIRE_ERROR_CLUSTER_AUTHORIZATION_FAILED,
                                               ACCESS_DENIAL_MESSAGE};
static const struct security_outcome disabled = {
    WIRE_ERROR_SECURITY_DISABLED, "ACLs are off: set authorization: true on all brokers."};
static const struct security_outcome loading = {
    WIRE_ERROR_REQUEST_TIMED_OUT, "This broker has not loaded the metadata yet: try again."};
static const struct security_outcome not_controller = {WIRE_ERROR_NOT_CONTROLLER,
                                                       "This broker is not the controller leader."};
static const struct security_outcome too_large = {
    WIRE_ERROR_POLICY_VIOLATION, "The changes take more than 4 MiB: send fewer at once."};
static const struct security_outcome full = {
    WIRE_ERROR_POLICY_VIOLATION,
    "The cluster has no room for more entries of this kind: delete unused ones."};
static const struct security_outcome uncertain = {
    WIRE_ERROR_REQUEST_TIMED_OUT, "The controller may not have committed the change: try again."};

/* Responds without changing anything. */
static void respond_now(struct request *request, const struct security_request_type *type,
                        const void *body, struct security_outcome refusal)
{
    struct security_plan plan;
    struct wire_writer response;
    security_plan_init(&plan, request->shard->metadata, refusal);
    wire_writer_init(&response, 256);
    type->plan(request, body, &plan, &response);
    security_plan_free(&plan);
    request_respond(request, &response);
}

/* Returns the decoded body of a request that may be served.  Else ends it and returns NULL. */
static const void *admit(struct request *request, const struct security_request_type *type)
{
    void *body = arena_allocate(&request->arena, type->body_bytes);
    struct wire_cursor cursor = request_cursor(request);
    int64_t count = body != NULL ? type->decode(body, request->version, &cursor) : 0;
    if (body == NULL || !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return NULL;
    }
    if (!request_names_fit(request, count)) {
        return NULL;
    }
    if (access_check_cluster(request) != WIRE_ERROR_NONE) {
        respond_now(request, type, body, denied);
        return NULL;
    }
    if (type->needs_authorization && !request->shard->config->authorization) {
        respond_now(request, type, body, disabled);
        return NULL;
    }
    return body;
}

void security_request_describe(struct request *request, const struct security_request_type *type)
{
    const void *body = admit(request, type);
    if (body != NULL) {
        respond_now(request, type, body, request->shard->metadata_is_loaded ? accepted : loading);
    }
}

/* ---- Altering ---- */

static void finish(struct alteration *alteration, struct security_outcome outcome)
{
    security_plan_free(&alteration->plan);
    if (outcome.error == WIRE_ERROR_NONE) {
        request_respond(alteration->request, &alteration->response);
    } else {
        wire_writer_free(&alteration->response);
        respond_now(alteration->request, alteration->type, alteration->body, outcome);
    }
    memory_free(alteration);
}

static void log_changes(const struct alteration *alteration, const char *verb)
{
    const struct security_plan *plan = &alteration->plan;
    const struct client *client = alteration->request->client;
    char address[IO_ADDRESS_TEXT_SIZE];
    io_address_format(&client->address, address);
    for (size_t i = 0; i < plan->note_count; i++) {
        trace_info("Security change from %s: %.*s %s %s", address, LOGGED_PRINCIPAL_BYTES,
                   client->principal, verb, plan->notes[i]);
    }
    if (plan->change_count > plan->note_count) {
        trace_info("Security change from %s: %.*s %s made %zu more changes in this request",
                   address, LOGGED_PRINCIPAL_BYTES, client->principal, verb,
                   plan->change_count - plan->note_count);
    }
}

static void known_everywhere(struct metadata_wait *wait)
{
    finish(container_of(wait, struct alteration, wait), accepted);
}

static void await_brokers(struct alteration *alteration)
{
    alteration->wait.done = known_everywhere;
    metadata_wait_begin(alteration->request->shard, &alteration->wait);
}

static void committed(void *context, enum wire_error error, const struct cluster_change *change)
{
    struct alteration *alteration = context;
    (void)change;
    if (error == WIRE_ERROR_NONE) {
        log_changes(alteration, "has");
        await_brokers(alteration);
    } else if (error == WIRE_ERROR_REQUEST_TIMED_OUT) {
        log_changes(alteration, "may have");
        finish(alteration, uncertain);
    } else {
        finish(alteration, error == WIRE_ERROR_POLICY_VIOLATION ? full : not_controller);
    }
}

/* A response without a record repeats this broker's metadata, which is old in a deposed leader. */
static void confirmed(void *context, bool is_leader)
{
    if (is_leader) {
        await_brokers(context);
    } else {
        finish(context, not_controller);
    }
}

void security_request_alter(struct request *request, const struct security_request_type *type)
{
    struct broker_shard *shard = request->shard;
    const void *body = admit(request, type);
    if (body == NULL) {
        return;
    }
    if (!controller_is_leader(shard)) {
        respond_now(request, type, body, not_controller);
        return;
    }
    struct alteration *alteration = memory_allocate(sizeof *alteration);
    *alteration = (struct alteration){.request = request, .type = type, .body = body};
    security_plan_init(&alteration->plan, shard->metadata, accepted);
    wire_writer_init(&alteration->response, 256);
    type->plan(request, body, &alteration->plan, &alteration->response);
    size_t record_bytes = wire_writer_length(&alteration->plan.record);
    if (record_bytes > RECORD_BYTES_MAX) {
        finish(alteration, too_large);
    } else if (record_bytes > 0) {
        controller_propose(shard, &alteration->plan.record, committed, alteration);
    } else {
        controller_confirm_leadership(shard, confirmed, alteration);
    }
}

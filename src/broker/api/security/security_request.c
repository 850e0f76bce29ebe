/* SPDX-License-Identifier: Apache-2.0
 *
 * security_request.c -- see security_request.h.
 */
#include "broker/api/security/security_request.h"

#include "base/trace.h"
#include "broker/access/access.h"
#include "broker/connection/client.h"
#include "broker/controller/metadata_write.h"
#include "broker/state/broker_shard.h"

#define RECORD_BYTES_MAX (4u << 20)
#define LOGGED_PRINCIPAL_BYTES 200 /* leaves room for the change in a line of the log */
#define ACLS_OFF_MESSAGE "ACLs are off: set authorization: true on all brokers."

/* Lives in the request's arena. */
struct alteration {
    struct metadata_write write;
    const struct security_request_type *type;
    struct security_plan plan;
    union security_response response; /* for the case of success */
    bool is_proposed;
};

void security_request_describe(const struct request *request, bool needs_acls,
                               struct security_plan *plan)
{
    struct security_outcome refusal = {access_check_cluster(request), NULL};
    if (refusal.error != WIRE_ERROR_NONE) {
        refusal.message = access_denial_message(request);
    } else if (needs_acls && !request->shard->config->authorization) {
        refusal = (struct security_outcome){WIRE_ERROR_SECURITY_DISABLED, ACLS_OFF_MESSAGE};
    } else if (!request->shard->metadata_is_loaded) {
        refusal =
            (struct security_outcome){WIRE_ERROR_REQUEST_TIMED_OUT,
                                      "This broker has not loaded the metadata yet: try again."};
    }
    security_plan_init(plan, request->shard->metadata, refusal);
}

/* ---- Altering ---- */

static void plan_changes(struct metadata_write *write, uint32_t item, struct metadata_plan *plan)
{
    struct alteration *alteration = container_of(write, struct alteration, write);
    struct security_plan *changes = &alteration->plan;
    (void)item;
    alteration->type->plan(write->request, write->body, changes, &alteration->response);
    size_t record_bytes = wire_writer_length(&changes->record);
    if (record_bytes > RECORD_BYTES_MAX) {
        plan_refuse(&plan->problem, WIRE_ERROR_POLICY_VIOLATION,
                    "The changes take more than 4 MiB: send fewer at once.");
    } else if (!budget_take(write->request->arena.budget, changes->arena.used_bytes + 1)) {
        plan_refuse(&plan->problem, WIRE_ERROR_POLICY_VIOLATION, METADATA_WRITE_MEMORY_MESSAGE);
    } else {
        struct wire_writer empty = plan->record;
        plan->record = changes->record;
        changes->record = empty;
        alteration->is_proposed = record_bytes > 0;
    }
}

static void log_changes(const struct alteration *alteration, const char *verb)
{
    const struct security_plan *plan = &alteration->plan;
    const struct client *client = alteration->write.request->client;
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

static void committed(struct metadata_write *write, uint32_t item,
                      const struct cluster_change *change)
{
    (void)item;
    (void)change;
    log_changes(container_of(write, struct alteration, write), "has");
}

static void respond(struct metadata_write *write)
{
    struct alteration *alteration = container_of(write, struct alteration, write);
    struct security_outcome outcome = {write->results[0].error, write->results[0].message};
    if (alteration->is_proposed && outcome.error == WIRE_ERROR_REQUEST_TIMED_OUT) {
        log_changes(alteration, "may have");
        outcome.message = "The controller may not have committed the change: try again.";
    } else if (alteration->is_proposed && outcome.error == WIRE_ERROR_POLICY_VIOLATION) {
        outcome.message =
            "The cluster has no room for more entries of this kind: delete unused ones.";
    }
    struct security_plan plan = alteration->plan; /* outlives the request */
    if (outcome.error != WIRE_ERROR_NONE) {
        security_plan_free(&plan);
        security_plan_init(&plan, write->request->shard->metadata, outcome);
        alteration->type->plan(write->request, write->body, &plan, &alteration->response);
    }
    alteration->type->respond(write->request, &alteration->response);
    security_plan_free(&plan);
}

void security_request_alter(struct request *request, const struct security_request_type *type,
                            const void *body)
{
    static const struct metadata_write_type write_type = {
        .plan = plan_changes, .committed = committed, .respond = respond};
    struct alteration *alteration = request_allocate(request, 1, sizeof *alteration);
    if (alteration == NULL ||
        !metadata_write_init(&alteration->write, &write_type, request, body, 1)) {
        return;
    }
    if (type->needs_acls && !request->shard->config->authorization) {
        metadata_write_refuse(&alteration->write, WIRE_ERROR_SECURITY_DISABLED, ACLS_OFF_MESSAGE);
    }
    security_plan_init(&alteration->plan, request->shard->metadata, (struct security_outcome){0});
    alteration->type = type;
    alteration->write.awaits_brokers = true;
    metadata_write_run(&alteration->write);
}

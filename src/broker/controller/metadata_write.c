/* SPDX-License-Identifier: Apache-2.0
 *
 * metadata_write.c -- see metadata_write.h.
 */
#include "broker/controller/metadata_write.h"

#include "base/assert.h"
#include "broker/access/access.h"
#include "broker/connection/client.h"
#include "broker/controller/controller.h"
#include "broker/state/broker_shard.h"

/* Limit for the items and partitions that a write plans in one turn.  Items without a record wait
 * for no commit, and a few bytes can ask for the placement of thousands of partitions. */
#define PLANNED_PER_TURN_MAX 1000

static void plan_items(struct metadata_write *write);

/* ---- Authorize ---- */

static bool is_inter_broker(const struct metadata_write *write)
{
    return write->request->configuration->class == REQUEST_CONTROLLER;
}

bool metadata_write_init(struct metadata_write *write, const struct metadata_write_type *type,
                         struct request *request, const void *body, int32_t count)
{
    require(count >= 0);
    struct metadata_result *results = request_allocate(request, (size_t)count, sizeof *results);
    if (results == NULL) {
        return false;
    }
    *write = (struct metadata_write){.request = request,
                                     .body = body,
                                     .count = (uint32_t)count,
                                     .results = results,
                                     .type = type};
    if (type->throttling_error_version > 0) {
        write->mutations = quota_mutations_find(
            request->shard, wire_string_from(request->client->principal), request->client_id,
            request->version >= type->throttling_error_version);
    }
    enum wire_error denial = type->authorize == NULL && !is_inter_broker(write)
                                 ? access_check_cluster(request)
                                 : WIRE_ERROR_NONE;
    if (denial != WIRE_ERROR_NONE) {
        metadata_write_refuse(write, denial, access_denial_message(write->request));
    }
    return true;
}

struct metadata_write *metadata_write_new(const struct metadata_write_type *type,
                                          struct request *request, const void *body, int32_t count)
{
    struct metadata_write *write = request_allocate(request, 1, sizeof *write);
    return write != NULL && metadata_write_init(write, type, request, body, count) ? write : NULL;
}

void metadata_write_refuse(struct metadata_write *write, enum wire_error error, const char *message)
{
    if (write->refusal.error == WIRE_ERROR_NONE) {
        write->refusal = (struct metadata_result){.error = error, .message = message};
    }
}

void metadata_write_fail(struct metadata_write *write, uint32_t item, enum wire_error error,
                         const char *message)
{
    require(item < write->count && error != WIRE_ERROR_NONE);
    write->results[item].error = error;
    write->results[item].message = message;
}

static void fail_all(struct metadata_write *write, enum wire_error error, const char *message)
{
    for (uint32_t i = 0; i < write->count; i++) {
        metadata_write_fail(write, i, error, message);
    }
}

void metadata_write_check_duplicate(struct metadata_write *write, uint32_t item, struct map *seen,
                                    const void *key, size_t key_bytes)
{
    static const char message[] = "The request names the resource more than once.";
    const struct metadata_result *twin = map_put_bytes(seen, key, key_bytes, &write->results[item]);
    if (twin != NULL) {
        write->results[item].is_duplicate = true;
        metadata_write_fail(write, item, WIRE_ERROR_INVALID_REQUEST, message);
        metadata_write_fail(write, (uint32_t)(twin - write->results), WIRE_ERROR_INVALID_REQUEST,
                            message);
    }
}

void metadata_write_run(struct metadata_write *write)
{
    require(write->position == 0 && write->holds == 0);
    if (!controller_is_leader(write->request->shard)) {
        metadata_write_refuse(write, WIRE_ERROR_NOT_CONTROLLER,
                              "No controller leader could be reached.");
    }
    if (write->refusal.error != WIRE_ERROR_NONE) {
        fail_all(write, write->refusal.error, write->refusal.message);
        write->type->respond(write);
        return;
    }
    write->holds = 1;
    plan_items(write);
}

/* ---- Wait and respond ---- */

static void applied_everywhere(struct metadata_wait *wait)
{
    struct metadata_write *write = container_of(wait, struct metadata_write, wait);
    write->type->respond(write);
}

static bool has_success(const struct metadata_write *write)
{
    for (uint32_t i = 0; i < write->count; i++) {
        if (write->results[i].error == WIRE_ERROR_NONE) {
            return true;
        }
    }
    return false;
}

void metadata_write_hold(struct metadata_write *write)
{
    require(write->holds > 0);
    write->holds++;
}

/* A success without a record waits too: it may repeat a change whose response was lost. */
void metadata_write_release(struct metadata_write *write)
{
    require(write->holds > 0);
    if (--write->holds > 0) {
        return;
    }
    if (write->awaits_brokers && !write->validate_only && has_success(write)) {
        write->wait.done = applied_everywhere;
        write->wait.deadline_ns = write->deadline_ns;
        metadata_wait_begin(write->request->shard, &write->wait);
    } else {
        write->type->respond(write);
    }
}

/* ---- Commit ---- */

static const char *failure_message(const struct metadata_write *write, enum wire_error error)
{
    const char *message = write->type->failure_message;
    return message != NULL ? message : wire_error_text(error);
}

static void committed(void *context, enum wire_error error, const struct cluster_change *change)
{
    struct metadata_write *write = context;
    uint32_t item = write->position - 1;
    if (error == WIRE_ERROR_UNKNOWN_TOPIC_ID && write->type->has_topic_names) {
        metadata_write_fail(write, item, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION,
                            "The topic was deleted while the request was in progress.");
    } else if (error != WIRE_ERROR_NONE) {
        metadata_write_fail(write, item, error, failure_message(write, error));
    } else if (write->type->committed != NULL) {
        write->type->committed(write, item, change);
    }
    plan_items(write);
}

static void leadership_confirmed(void *context, bool is_leader)
{
    struct metadata_write *write = context;
    if (!is_leader) {
        fail_all(write, WIRE_ERROR_NOT_CONTROLLER,
                 failure_message(write, WIRE_ERROR_NOT_CONTROLLER));
    }
    metadata_write_release(write);
}

/* ---- Plan ---- */

void *metadata_plan_allocate(struct metadata_write *write, struct metadata_plan *plan,
                             int32_t count, size_t bytes_each)
{
    void *memory =
        arena_allocate_array(&write->request->arena, count > 0 ? (size_t)count : 0, bytes_each);
    if (memory == NULL) {
        plan_refuse(&plan->problem, WIRE_ERROR_POLICY_VIOLATION, METADATA_WRITE_MEMORY_MESSAGE);
    }
    return memory;
}

/* Returns true when the plan has a record to commit. */
static bool plan_item(struct metadata_write *write, uint32_t item, struct metadata_plan *plan)
{
    const struct metadata_write_type *type = write->type;
    if (write->results[item].error != WIRE_ERROR_NONE) {
        return false;
    }
    enum wire_error denial =
        type->authorize != NULL ? type->authorize(write, item) : WIRE_ERROR_NONE;
    if (denial != WIRE_ERROR_NONE) {
        metadata_write_fail(write, item, denial, access_denial_message(write->request));
        return false;
    }
    type->plan(write, item, plan);
    if (plan->problem.error != WIRE_ERROR_NONE) {
        const char *message = plan->problem.message; /* lost when the budget is used up */
        metadata_write_fail(write, item, plan->problem.error,
                            message[0] != '\0' ? arena_copy_text(&write->request->arena, message)
                                               : NULL);
        return false;
    }
    if (write->validate_only || wire_writer_length(&plan->record) == 0) {
        return false;
    }
    if (type->throttling_error_version > 0 &&
        !quota_mutations_charge(write->request->shard, &write->mutations, plan->partition_count)) {
        metadata_write_fail(write, item, WIRE_ERROR_THROTTLING_QUOTA_EXCEEDED,
                            QUOTA_MUTATIONS_MESSAGE);
        return false;
    }
    return true;
}

static bool is_next_turn(struct delayed_operation *condition)
{
    (void)condition;
    return true;
}

static void resume(struct delayed_operation *condition, bool in_time)
{
    (void)in_time;
    plan_items(container_of(condition, struct metadata_write, next_turn));
}

static void plan_items(struct metadata_write *write)
{
    struct broker_shard *shard = write->request->shard;
    uint64_t planned = 0;
    while (write->position < write->count && planned < PLANNED_PER_TURN_MAX) {
        struct metadata_plan plan = {0};
        wire_writer_init(&plan.record, 256);
        if (plan_item(write, write->position++, &plan)) {
            write->has_proposed = true;
            controller_propose(shard, &plan.record, committed, write);
            return;
        }
        wire_writer_free(&plan.record);
        planned += 1 + (uint64_t)plan.partition_count;
    }
    if (write->position < write->count) {
        write->next_turn.holds = is_next_turn;
        write->next_turn.done = resume;
        delayed_operation_start(shard, &write->next_turn, io_now_ns(shard->loop) + 1000000u);
    } else if (write->has_proposed || is_inter_broker(write)) {
        metadata_write_release(write);
    } else {
        controller_confirm_leadership(shard, leadership_confirmed, write);
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_growth.c -- see topic_growth.h.
 *
 * A topic exists even when its leaders are late; the error is then REQUEST_TIMED_OUT.
 *
 * Locality: shard 0.
 */
#include "broker/api/topic_growth.h"

#include "base/assert.h"
#include "base/map.h"
#include "broker/access/access.h"
#include "broker/api/audit.h"
#include "broker/connection/client.h"
#include "broker/connection/request.h"
#include "broker/controller/controller.h"
#include "broker/state/broker_shard.h"

#include <stdio.h>

#define PLAN_BYTES_MAX (32u * 1024 * 1024) /* limit for planning one topic */
/* Time to start the groups when the client does not wait for them. */
#define START_MS 30000

void topic_growth_refuse(struct topic_growth_item *item, enum wire_error error, const char *message)
{
    item->problem.error = error;
    snprintf(item->problem.message, sizeof(item->problem.message), "%s", message);
}

bool topic_growth_read_replicas(struct cluster_assignment *assignment, const int32_t *broker_ids,
                                int32_t count)
{
    if (count > CLUSTER_REPLICAS_MAX) {
        return false;
    }
    assignment->replica_count = (uint32_t)count;
    for (int32_t i = 0; i < count; i++) {
        if (broker_ids[i] < 0) {
            return false;
        }
        assignment->replicas[i] = (uint32_t)broker_ids[i];
    }
    return true;
}

/* ---- Groups ---- */

static void topic_growth_started(void *context, enum wire_error error)
{
    struct topic_growth_item *item = context;
    if (error != WIRE_ERROR_NONE) {
        topic_growth_refuse(item, error, item->growth->kind->late_message);
    }
    proposal_line_release(&item->growth->line);
}

static void started_unattended(void *context, enum wire_error error)
{
    (void)context;
    (void)error; /* the reconcilers of the brokers start the groups later */
}

static void start_groups(struct topic_growth_item *item, const struct cluster_change *change)
{
    struct topic_growth *growth = item->growth;
    struct broker_shard *shard = growth->line.shard;
    if (growth->is_waited_for) {
        proposal_line_hold(&growth->line);
        controller_start_groups(shard, change->topic, change->first_new_partition,
                                growth->deadline_ns, topic_growth_started, item);
    } else {
        controller_start_groups(shard, change->topic, change->first_new_partition,
                                io_now_ns(shard->loop) + START_MS * 1000000ull, started_unattended,
                                NULL);
    }
}

/* ---- The line ---- */

static bool topic_growth_plan(struct proposal_line *line, uint32_t position,
                              struct wire_writer *record)
{
    struct topic_growth *growth = container_of(line, struct topic_growth, line);
    struct topic_growth_item *item = &growth->items[position];
    if (item->problem.error != WIRE_ERROR_NONE) {
        return false;
    }
    enum wire_error denial = access_check(growth->request, ACCESS_TOPIC, item->name);
    if (denial != WIRE_ERROR_NONE) {
        topic_growth_refuse(item, denial, ACCESS_DENIAL_MESSAGE);
        return false;
    }
    struct arena arena;
    arena_init(&arena, PLAN_BYTES_MAX);
    growth->kind->plan(growth, position, &arena, record);
    arena_free(&arena);
    if (item->problem.error != WIRE_ERROR_NONE || !growth->is_committed) {
        return false;
    }
    if (!quota_mutations_charge(line->shard, &growth->mutations, item->new_partition_count)) {
        topic_growth_refuse(item, WIRE_ERROR_THROTTLING_QUOTA_EXCEEDED, QUOTA_MUTATIONS_MESSAGE);
        return false;
    }
    return true;
}

static void audit_growth(const struct request *request, const struct cluster_change *change)
{
    const struct cluster_topic *topic = change->topic;
    if (change->kind == CLUSTER_CHANGE_TOPIC_CREATED) {
        audit_change(request, "created topic %s (partitions: %u, replication factor: %u)",
                     topic->name, topic->partition_count, topic->partitions[0].replica_count);
    } else {
        audit_change(request, "extended topic %s from %u to %u partitions", topic->name,
                     change->first_new_partition, topic->partition_count);
    }
}

static void topic_growth_committed(struct proposal_line *line, uint32_t position,
                                   enum wire_error error, const struct cluster_change *change)
{
    struct topic_growth *growth = container_of(line, struct topic_growth, line);
    struct topic_growth_item *item = &growth->items[position];
    if (error != WIRE_ERROR_NONE) {
        topic_growth_refuse(item, error, growth->kind->refused_message);
        return;
    }
    ensure(change != NULL && change->topic != NULL);
    item->topic_id = change->topic->id;
    growth->is_changed = true;
    audit_growth(growth->request, change);
    start_groups(item, change);
}

static void topic_growth_known_everywhere(struct metadata_wait *wait)
{
    struct topic_growth *growth = container_of(wait, struct topic_growth, wait);
    growth->kind->respond(growth);
}

/* Waits for the brokers without a replica too: they learn of the change only from the controller
 * log. */
static void topic_growth_ended(struct proposal_line *line)
{
    struct topic_growth *growth = container_of(line, struct topic_growth, line);
    if (!growth->is_changed || !growth->is_waited_for) {
        growth->kind->respond(growth);
        return;
    }
    growth->wait.done = topic_growth_known_everywhere;
    growth->wait.deadline_ns = growth->deadline_ns;
    metadata_wait_begin(line->shard, &growth->wait);
}

/* ---- The request ---- */

bool topic_growth_init(struct topic_growth *growth, const struct topic_growth_kind *kind,
                       struct request *request, uint32_t count, int32_t timeout_ms,
                       bool validate_only)
{
    uint64_t wait_ms = timeout_ms > 0 ? (uint64_t)timeout_ms : 0;
    if (!request_names_fit(request, count)) {
        return false;
    }
    request->arena.limit_bytes += count * sizeof(*growth->items); /* beyond decoding */
    growth->items = arena_allocate_array(&request->arena, count, sizeof(*growth->items));
    if (growth->items == NULL) {
        request_drop(request, "more topics than a request may name");
        return false;
    }
    growth->line = (struct proposal_line){.shard = request->shard,
                                          .count = count,
                                          .plan = topic_growth_plan,
                                          .committed = topic_growth_committed,
                                          .ended = topic_growth_ended};
    growth->kind = kind;
    growth->request = request;
    growth->is_waited_for = wait_ms > 0;
    growth->is_committed = !validate_only;
    growth->mutations = quota_mutations_find(
        request->shard, wire_string_from(request->client->principal), request->client_id,
        request->version >= kind->throttling_error_version);
    growth->deadline_ns = io_now_ns(request->shard->loop) + wait_ms * 1000000u;
    return true;
}

/* Finds topics that the request names twice.  Kafka's response has each name once, with this
 * error. */
static void find_repeats(struct topic_growth *growth)
{
    struct map names;
    map_init(&names);
    for (uint32_t i = 0; i < growth->line.count; i++) {
        struct topic_growth_item *item = &growth->items[i];
        size_t length = (size_t)item->name.length;
        struct topic_growth_item *first = map_get_bytes(&names, item->name.data, length);
        if (first == NULL) {
            map_put_bytes(&names, item->name.data, length, item);
            continue;
        }
        item->is_repeat = true;
        item->problem.error = WIRE_ERROR_INVALID_REQUEST;
        topic_growth_refuse(first, WIRE_ERROR_INVALID_REQUEST,
                            "The request names the topic more than once.");
    }
    map_free(&names);
}

void topic_growth_run(struct topic_growth *growth)
{
    bool is_here = proposal_line_is_here(growth->line.shard);
    for (uint32_t i = 0; i < growth->line.count; i++) {
        struct topic_growth_item *item = &growth->items[i];
        item->growth = growth;
        if (!is_here) {
            topic_growth_refuse(item, WIRE_ERROR_NOT_CONTROLLER,
                                "This broker is not the controller leader.");
        } else if (growth->line.count > TOPIC_GROWTH_TOPICS_MAX) {
            topic_growth_refuse(
                item, WIRE_ERROR_POLICY_VIOLATION,
                "A request may create at most 10000 topics: send several requests.");
        }
    }
    if (is_here) {
        find_repeats(growth);
    }
    proposal_line_run(&growth->line);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * scatter.c -- see scatter.h.
 *
 * Both ends count what they wait for, and add one while they loop over items or parts.  So the last
 * result cannot end the request inside such a loop.
 */
#include "broker/route/scatter.h"

#include "base/assert.h"
#include "base/task.h"
#include "broker/connection/request.h"
#include "broker/fault/request_faults.h"
#include "broker/state/broker_shard.h"

#include <stdlib.h>

/* ---- The performing shard ---- */

static void release_part(struct scatter_part *part)
{
    ensure(part->pending_count > 0);
    if (--part->pending_count > 0) {
        return;
    }
    io_timer_stop(part->call.shard->loop, &part->timer);
    if (part->is_stoppable) {
        map_take(&part->call.shard->stoppable_parts, part->scatter->number);
    }
    shard_call_return(&part->call);
}

void scatter_item_done(struct scatter_item *item)
{
    require(!item->is_done && item->part->type->perform_item != NULL);
    item->is_done = true;
    release_part(item->part);
}

void scatter_part_done(struct scatter_part *part)
{
    require(part->type->perform_part != NULL);
    release_part(part);
}

static void stop(struct scatter_part *part)
{
    part->is_stopped = true;
    part->pending_count++;
    part->type->stop_part(part);
    release_part(part);
}

static void expire(struct io_timer *timer)
{
    struct scatter_part *part = container_of(timer, struct scatter_part, timer);
    if (part->type->expire_item == NULL) {
        stop(part);
        return;
    }
    part->pending_count++;
    scatter_for_each_item(part, item)
    {
        if (!item->is_done) {
            part->type->expire_item(item);
        }
    }
    release_part(part);
}

/* Prepares the deadline and the stop of a part that goes on in later turns. */
static void let_wait(struct scatter_part *part)
{
    struct broker_shard *shard = part->call.shard;
    const struct scatter_type *type = part->type;
    uint64_t deadline_ns = part->scatter != NULL ? part->scatter->deadline_ns : 0;
    if (type->timeout_ns != 0) {
        deadline_ns = io_now_ns(shard->loop) + type->timeout_ns;
    }
    if (deadline_ns != 0) {
        io_timer_start(shard->loop, &part->timer, deadline_ns);
    }
    part->is_stoppable = type->stop_part != NULL && part->scatter != NULL;
    if (part->is_stoppable) {
        map_put(&shard->stoppable_parts, part->scatter->number, part);
    }
}

/* Returns the task before.  The broker's own items have no request. */
static struct task begin_task(const struct scatter *scatter)
{
    const struct request *request = scatter != NULL ? scatter->request : NULL;
    bool has_api = request != NULL && request->configuration != NULL;
    return task_begin(has_api ? request->configuration->name : "internal_request");
}

static void perform(struct shard_call *call)
{
    struct scatter_part *part = container_of(call, struct scatter_part, call);
    struct task outer = begin_task(part->scatter);
    io_timer_init(&part->timer, expire);
    part->pending_count = 1;
    if (part->type->perform_part != NULL) {
        part->pending_count++;
        part->type->perform_part(part);
    } else {
        scatter_for_each_item(part, item)
        {
            part->pending_count++;
            part->type->perform_item(item);
        }
    }
    if (part->pending_count > 1) {
        let_wait(part);
    }
    release_part(part);
    task_switch(outer);
}

/* Finds the part by a number, because the part may have returned before the stop arrives.  So the
 * request need not wait for its stops. */
static void stop_part(struct broker_shard *shard, const void *number)
{
    struct scatter_part *part = map_get(&shard->stoppable_parts, *(const uint64_t *)number);
    if (part != NULL) {
        stop(part);
    }
}

/* ---- Gathering ---- */

struct scatter_part *scatter_part_at(const struct scatter *scatter, uint32_t position)
{
    require(position < scatter->part_count);
    return (void *)(scatter->parts + (size_t)position * scatter->part_bytes);
}

static void release_scatter(struct scatter *scatter)
{
    ensure(scatter->away_count > 0);
    if (--scatter->away_count > 0) {
        return;
    }
    struct arena arenas[SHARDS_MAX]; /* the parts end with the request */
    uint32_t count = scatter->part_count;
    for (uint32_t i = 0; i < count; i++) {
        arenas[i] = scatter_part_at(scatter, i)->arena;
    }
    scatter->request->abandoned = NULL;
    struct task outer = begin_task(scatter);
    scatter->gathered(scatter);
    task_switch(outer);
    for (uint32_t i = 0; i < count; i++) {
        arena_free(&arenas[i]);
    }
}

static void stop_parts(struct scatter *scatter)
{
    struct broker_shard *origin = scatter->request->shard;
    if (scatter->is_stopped) {
        return;
    }
    scatter->is_stopped = true;
    scatter->away_count++;
    for (uint32_t i = 0; i < scatter->part_count; i++) {
        const struct scatter_part *part = scatter_part_at(scatter, i);
        if (!part->is_away) {
            continue;
        }
        if (part->to_shard_id == broker_shard_id(origin)) {
            stop_part(origin, &scatter->number);
        } else {
            shard_notify(origin, part->to_shard_id, stop_part, &scatter->number,
                         sizeof scatter->number);
        }
    }
    release_scatter(scatter);
}

static void part_returned(struct shard_call *call)
{
    struct scatter_part *part = container_of(call, struct scatter_part, call);
    part->is_away = false;
    if (part->type->stops_with_first_part) {
        stop_parts(part->scatter);
    }
    release_scatter(part->scatter);
}

static void abandoned(struct request *request)
{
    stop_parts(request->state);
}

/* ---- Scattering ---- */

static struct scatter_item *item_at(const struct scatter *scatter, uint32_t position)
{
    return (void *)((uint8_t *)scatter->items + (size_t)position * scatter->item_bytes);
}

void *scatter_init(struct scatter *scatter, struct request *request, uint64_t count,
                   size_t item_bytes)
{
    require(item_bytes >= sizeof(struct scatter_item));
    if (count > SCATTER_ITEMS_MAX) {
        request_drop(request, "more partitions than a request may name");
        return NULL;
    }
    void *items = request_allocate(request, (size_t)count, item_bytes);
    if (items != NULL) {
        *scatter = (struct scatter){.request = request,
                                    .items = items,
                                    .count = (uint32_t)count,
                                    .item_bytes = (uint32_t)item_bytes};
    }
    return items;
}

struct scatter *scatter_new(struct request *request, void *context, uint64_t count,
                            size_t item_bytes)
{
    struct scatter *scatter = request_allocate(request, 1, sizeof *scatter);
    if (scatter == NULL || scatter_init(scatter, request, count, item_bytes) == NULL) {
        return NULL;
    }
    scatter->context = context;
    return scatter;
}

static int compare_raft_groups(const void *left, const void *right)
{
    uint64_t left_id = (*(struct scatter_item *const *)left)->raft_group_id;
    uint64_t right_id = (*(struct scatter_item *const *)right)->raft_group_id;
    return (left_id > right_id) - (left_id < right_id);
}

/* Returns false when the request is dropped. */
static bool refuse_duplicates(const struct scatter *scatter)
{
    struct scatter_item **sorted =
        request_allocate(scatter->request, scatter->count, sizeof *sorted);
    if (sorted == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < scatter->count; i++) {
        sorted[i] = item_at(scatter, i);
    }
    qsort(sorted, scatter->count, sizeof *sorted, compare_raft_groups);
    for (uint32_t i = 1; i < scatter->count; i++) {
        uint64_t raft_group_id = sorted[i]->raft_group_id;
        if (raft_group_id != 0 && raft_group_id == sorted[i - 1]->raft_group_id) {
            sorted[i]->error = WIRE_ERROR_INVALID_REQUEST;
            sorted[i - 1]->error = WIRE_ERROR_INVALID_REQUEST;
        }
    }
    return true;
}

/* Gives its error to each partition that a rule of fault injection selects. */
static void strike_partitions(struct scatter *scatter, const struct scatter_type *type)
{
    const struct request *request = scatter->request;
    for (uint32_t i = 0; i < scatter->count; i++) {
        struct scatter_item *item = item_at(scatter, i);
        const struct cluster_topic *topic = NULL;
        uint32_t number = 0;
        if (item->error != WIRE_ERROR_NONE || item->raft_group_id == 0 ||
            !cluster_group_find(request->shard->metadata, item->raft_group_id, &topic, &number)) {
            continue;
        }
        item->error =
            fault_check_partition(request, wire_string_from(topic->name), (int32_t)number);
        if (item->error != WIRE_ERROR_NONE && type->stops_with_first_part) {
            scatter->deadline_ns = request->received_ns; /* the errors of a fetch do not wait */
        }
    }
}

static void send_part(struct scatter_part *part)
{
    part->is_away = true;
    part->is_stopped = part->scatter->is_stopped;
    shard_call_send(&part->call, part->to_shard_id, perform);
}

/* Makes a part for each shard that has a first item, or for all shards.  The part of the origin
 * runs first: if that part stops the others at once, they need no message for it. */
static void send_parts(struct scatter *scatter, const struct scatter_type *type,
                       struct scatter_item *const firsts[SHARDS_MAX], uint32_t part_count)
{
    require((type->perform_item == NULL) != (type->perform_part == NULL));
    struct request *request = scatter->request;
    struct broker_shard *origin = request->shard;
    size_t part_bytes = type->part_bytes != 0 ? type->part_bytes : sizeof(struct scatter_part);
    uint8_t *parts = request_allocate(request, part_count, part_bytes);
    if (parts == NULL) {
        return;
    }
    scatter->parts = parts;
    scatter->part_bytes = (uint32_t)part_bytes;
    scatter->part_count = part_count;
    scatter->away_count = part_count + 1;
    scatter->is_stopped = false;
    if (type->stop_part != NULL) {
        scatter->number = ++origin->stoppable_scatters * SHARDS_MAX + broker_shard_id(origin);
        request->state = scatter;
        request->abandoned = abandoned;
    }
    struct scatter_part *local = NULL;
    for (uint32_t to = 0, position = 0; position < part_count; to++) {
        if (firsts[to] == NULL && part_count < shard_count(origin->shard)) {
            continue;
        }
        struct scatter_part *part = scatter_part_at(scatter, position++);
        *part = (struct scatter_part){
            .scatter = scatter, .type = type, .first = firsts[to], .to_shard_id = (uint8_t)to};
        shard_call_init(&part->call, request, part_returned);
        request_arena_init(request, &part->arena);
        if (type->arena_bytes_max != 0) {
            part->arena.limit_bytes = type->arena_bytes_max;
        }
        scatter_for_each_item(part, item)
        {
            item->part = part;
        }
        local = to == broker_shard_id(origin) ? part : local;
    }
    if (local != NULL) {
        send_part(local);
    }
    for (uint32_t i = 0; i < part_count; i++) {
        if (scatter_part_at(scatter, i) != local) {
            send_part(scatter_part_at(scatter, i));
        }
    }
    release_scatter(scatter);
}

void scatter_send(struct scatter *scatter, const struct scatter_type *type,
                  void (*gathered)(struct scatter *scatter))
{
    if (type->refuses_duplicates && scatter->count > 1 && !refuse_duplicates(scatter)) {
        return;
    }
    if (scatter->request->faults != NULL) {
        strike_partitions(scatter, type);
    }
    struct scatter_item *firsts[SHARDS_MAX] = {0};
    uint32_t part_count = 0;
    for (uint32_t i = scatter->count; i-- > 0;) {
        struct scatter_item *item = item_at(scatter, i);
        item->part = NULL;
        item->is_done = false;
        if (item->raft_group_id != 0 && item->error == WIRE_ERROR_NONE) {
            uint32_t to = shard_of_raft_group(scatter->request->shard, item->raft_group_id);
            part_count += firsts[to] == NULL;
            item->next = firsts[to];
            firsts[to] = item;
        }
    }
    scatter->gathered = gathered;
    send_parts(scatter, type, firsts, part_count);
}

void scatter_send_to_all(struct scatter *scatter, struct request *request,
                         const struct scatter_type *type, void (*gathered)(struct scatter *scatter))
{
    struct scatter_item *const no_items[SHARDS_MAX] = {0};
    *scatter = (struct scatter){.request = request, .gathered = gathered};
    send_parts(scatter, type, no_items, shard_count(request->shard->shard));
}

void scatter_send_item(struct scatter_part *part, struct broker_shard *origin,
                       const struct scatter_type *type, struct scatter_item *item,
                       shard_call_function returned)
{
    require(type->part_bytes == 0);
    scatter_send_item_of(NULL, part, origin, type, item, returned);
}

void scatter_send_item_of(struct scatter *scatter, struct scatter_part *part,
                          struct broker_shard *origin, const struct scatter_type *type,
                          struct scatter_item *item, shard_call_function returned)
{
    require(scatter == NULL || type->stop_part == NULL);
    *part = (struct scatter_part){.scatter = scatter, .type = type, .first = item};
    item->part = part;
    item->next = NULL;
    item->is_done = false;
    shard_call_init_internal(&part->call, origin, returned);
    shard_call_send(&part->call, shard_of_raft_group(origin, item->raft_group_id), perform);
}

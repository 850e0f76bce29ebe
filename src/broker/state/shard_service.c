/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_service.c -- see shard_service.h.
 */
#include "broker/state/shard_service.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/task.h"
#include "broker/state/broker_shard.h"

/* A service on one shard. */
struct service_slot {
    const struct shard_service *service; /* NULL ends the array */
    struct broker_shard *shard;
    struct io_timer timer;
    struct io_turn_hook hook;
};

static void call(void (*step)(struct broker_shard *shard), struct broker_shard *shard)
{
    if (step != NULL) {
        step(shard);
    }
}

static void schedule_tick(struct service_slot *slot)
{
    const struct shard_service *service = slot->service;
    uint64_t pause_ns =
        service->next_tick_ns != NULL ? service->next_tick_ns(slot->shard) : service->tick_ns;
    if (pause_ns != 0) {
        io_timer_start(slot->shard->loop, &slot->timer, io_now_ns(slot->shard->loop) + pause_ns);
    }
}

static void tick(struct io_timer *timer)
{
    struct service_slot *slot = container_of(timer, struct service_slot, timer);
    task_begin(slot->service->name);
    slot->service->tick(slot->shard);
    schedule_tick(slot);
}

static void end_turn(struct io_turn_hook *hook)
{
    struct service_slot *slot = container_of(hook, struct service_slot, hook);
    task_begin(slot->service->name);
    slot->service->end_turn(slot->shard);
}

void shard_services_make(struct broker_shard *shard, const struct shard_service *const *table)
{
    size_t count = 0;
    while (table[count] != NULL) {
        count++;
    }
    struct service_slot *slot = memory_allocate_zeroed((count + 1) * sizeof *slot);
    shard->services = slot;
    for (size_t i = 0; i < count; i++) {
        require(table[i]->name != NULL || (table[i]->tick == NULL && table[i]->end_turn == NULL));
        if (table[i]->is_for_shard_0 && broker_shard_id(shard) != 0) {
            continue;
        }
        *slot = (struct service_slot){.service = table[i], .shard = shard, .hook.run = end_turn};
        io_timer_init(&slot->timer, tick);
        list_node_init(&slot->hook.node);
        call(table[i]->make, shard);
        if (table[i]->end_turn != NULL) {
            io_turn_hook_add(shard->loop, &slot->hook);
        }
        slot++;
    }
}

void shard_services_start(struct broker_shard *shard)
{
    for (struct service_slot *slot = shard->services; slot->service != NULL; slot++) {
        call(slot->service->start, shard);
        schedule_tick(slot);
    }
}

void shard_services_stop(struct broker_shard *shard)
{
    for (struct service_slot *slot = shard->services; slot->service != NULL; slot++) {
        io_timer_stop(shard->loop, &slot->timer);
        call(slot->service->stop, shard);
    }
}

void shard_services_close(struct broker_shard *shard)
{
    shard->is_closing = true;
    for (const struct service_slot *slot = shard->services; slot->service != NULL; slot++) {
        call(slot->service->close, shard);
    }
}

bool shard_services_are_idle(const struct broker_shard *shard)
{
    for (const struct service_slot *slot = shard->services; slot->service != NULL; slot++) {
        if (slot->service->is_idle != NULL && !slot->service->is_idle(shard)) {
            return false;
        }
    }
    return true;
}

void shard_services_free(struct broker_shard *shard)
{
    struct service_slot *slot = shard->services;
    while (slot->service != NULL) {
        slot++;
    }
    while (slot != shard->services) {
        slot--;
        io_timer_stop(shard->loop, &slot->timer);
        if (slot->service->end_turn != NULL) {
            io_turn_hook_remove(shard->loop, &slot->hook);
        }
        call(slot->service->free, shard);
    }
    memory_free(shard->services);
    shard->services = NULL;
}

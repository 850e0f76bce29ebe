/* SPDX-License-Identifier: Apache-2.0
 *
 * own_generations.c -- see own_generations.h.
 *
 * A writer raises `unlisted` before it frees a slot, and a reader loads it after the slots.
 */
#include "broker/state/own_generations.h"

/* Returns OWN_GENERATIONS_MAX when no slot has this id.  Id 0 finds a free slot. */
static uint32_t find_slot(const struct own_generations *own, uint32_t broker_id, uint64_t *slot)
{
    for (uint32_t i = 0; i < OWN_GENERATIONS_MAX; i++) {
        *slot = atomic_load(&own->slots[i]);
        if (*slot >> 32 == broker_id) {
            return i;
        }
    }
    return OWN_GENERATIONS_MAX;
}

uint64_t own_generation_for(const struct own_generations *own, uint32_t broker_id)
{
    uint64_t slot = 0;
    bool is_listed = find_slot(own, broker_id, &slot) < OWN_GENERATIONS_MAX;
    return is_listed ? (uint32_t)slot : atomic_load(&own->unlisted);
}

void own_generation_raise(struct own_generations *own, uint32_t broker_id)
{
    uint64_t slot = 0;
    uint32_t at = find_slot(own, broker_id, &slot);
    if (at == OWN_GENERATIONS_MAX) {
        at = find_slot(own, 0, &slot);
    }
    if (at < OWN_GENERATIONS_MAX) {
        uint32_t raised = (uint32_t)own_generation_for(own, broker_id) + 1;
        atomic_store(&own->slots[at], (uint64_t)broker_id << 32 | raised);
    }
}

void own_generations_make_room(struct own_generations *own, const struct cluster_metadata *metadata)
{
    uint64_t slot = 0;
    if (find_slot(own, 0, &slot) < OWN_GENERATIONS_MAX) {
        return;
    }
    for (uint32_t i = 0; i < OWN_GENERATIONS_MAX; i++) {
        slot = atomic_load(&own->slots[i]);
        if (cluster_broker_find(metadata, (uint32_t)(slot >> 32)) != NULL) {
            continue;
        }
        if ((uint32_t)slot > atomic_load(&own->unlisted)) {
            atomic_store(&own->unlisted, (uint32_t)slot);
        }
        atomic_store(&own->slots[i], 0);
    }
}

void own_generations_copy(struct own_generations *target, const struct own_generations *source)
{
    target->highest = source->highest;
    target->is_per_broker = source->is_per_broker;
    atomic_store(&target->unlisted, atomic_load(&source->unlisted));
    for (uint32_t i = 0; i < OWN_GENERATIONS_MAX; i++) {
        atomic_store(&target->slots[i], atomic_load(&source->slots[i]));
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * own_generations.c -- see own_generations.h.
 *
 * A generation must never fall, not even for a shard that reads while shard 0 frees a slot.
 * Suppose that the slot holds 40 and `unlisted` is 7.  own_generations_make_room() raises
 * `unlisted` to 40 before it clears the slot, and own_generation_for() loads `unlisted` after it
 * has missed the slot.  So the reader gets 40 either way.
 */
#include "broker/identity/own_generations.h"

#include "base/crc32c.h"

#define DIRECTORY_KEY_BIT 0x80000000u /* broker ids lack it */

static uint32_t directory_key(const struct uuid *directory_id)
{
    return crc32c(0, directory_id->bytes, sizeof directory_id->bytes) | DIRECTORY_KEY_BIT;
}

/* Returns OWN_GENERATIONS_MAX when no slot has this key.  Key 0 finds a free slot. */
static uint32_t find_slot(const struct own_generations *own, uint32_t key, uint64_t *slot)
{
    for (uint32_t i = 0; i < OWN_GENERATIONS_MAX; i++) {
        *slot = atomic_load(&own->slots[i]);
        if (*slot >> 32 == key) {
            return i;
        }
    }
    return OWN_GENERATIONS_MAX;
}

uint64_t own_generation_for(const struct own_generations *own, const struct witness *witness)
{
    uint64_t slot = 0;
    bool is_listed =
        find_slot(own, directory_key(&witness->directory_id), &slot) < OWN_GENERATIONS_MAX ||
        find_slot(own, witness->broker_id, &slot) < OWN_GENERATIONS_MAX;
    return is_listed ? (uint32_t)slot : atomic_load(&own->unlisted);
}

uint64_t own_generation_to_announce(const struct own_generations *own,
                                    const struct witness *witness)
{
    uint64_t generation = atomic_load(&own->is_synced) ? own_generation_for(own, witness) : 0;
    return generation > 0 ? generation - 1 : 0;
}

void own_generation_raise(struct own_generations *own, const struct witness *witness)
{
    uint64_t slot = 0;
    uint32_t key = directory_key(&witness->directory_id);
    uint32_t at = find_slot(own, key, &slot);
    if (at == OWN_GENERATIONS_MAX) {
        at = find_slot(own, 0, &slot);
    }
    if (at < OWN_GENERATIONS_MAX) {
        uint32_t raised = (uint32_t)own_generation_for(own, witness) + 1;
        atomic_store(&own->slots[at], (uint64_t)key << 32 | raised);
    }
}

static bool is_registered(uint32_t key, const struct cluster_metadata *metadata)
{
    size_t position = 0;
    const struct cluster_broker *broker = NULL;
    while ((broker = cluster_broker_next(metadata, &position)) != NULL) {
        if (key == directory_key(&broker->directory.id)) {
            return true;
        }
    }
    return false;
}

void own_generations_make_room(struct own_generations *own, const struct cluster_metadata *metadata)
{
    uint64_t slot = 0;
    if (find_slot(own, 0, &slot) < OWN_GENERATIONS_MAX) {
        return;
    }
    for (uint32_t i = 0; i < OWN_GENERATIONS_MAX; i++) {
        slot = atomic_load(&own->slots[i]);
        if (is_registered((uint32_t)(slot >> 32), metadata)) {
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
    atomic_store(&target->unlisted, atomic_load(&source->unlisted));
    for (uint32_t i = 0; i < OWN_GENERATIONS_MAX; i++) {
        atomic_store(&target->slots[i], atomic_load(&source->slots[i]));
    }
}

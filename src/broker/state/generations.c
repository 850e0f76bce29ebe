/* SPDX-License-Identifier: Apache-2.0
 *
 * generations.c -- see generations.h.
 */
#include "broker/state/generations.h"

#include <string.h>

uint64_t generations_find(const struct generations *generations, uint32_t broker_id,
                          const struct uuid *directory_id)
{
    for (uint32_t i = 0; i < generations->count; i++) {
        const struct generation *known = &generations->items[i];
        if (known->broker_id == broker_id && uuid_equal(&known->directory_id, directory_id)) {
            return known->number;
        }
    }
    return 0;
}

/* Ids form a ring, so that as many brokers remember each one, also while it is down. */
static uint32_t find_farthest(const struct generations *generations)
{
    uint32_t farthest = 0;
    for (uint32_t i = 1; i < generations->count; i++) {
        if (generations->items[i].broker_id - generations->own_id >
            generations->items[farthest].broker_id - generations->own_id) {
            farthest = i;
        }
    }
    return farthest;
}

void generations_note(struct generations *generations, uint32_t broker_id,
                      const struct uuid *directory_id, uint64_t number)
{
    if (number <= generations_find(generations, broker_id, directory_id)) {
        return;
    }
    uint32_t at = 0;
    while (at < generations->count && generations->items[at].broker_id != broker_id) {
        at++;
    }
    if (at == GENERATIONS_MAX) {
        at = find_farthest(generations);
        if (broker_id - generations->own_id >
            generations->items[at].broker_id - generations->own_id) {
            return;
        }
    } else if (at == generations->count) {
        generations->count++;
    }
    memmove(&generations->items[1], &generations->items[0], at * sizeof generations->items[0]);
    generations->items[0] = (struct generation){broker_id, *directory_id, number};
}

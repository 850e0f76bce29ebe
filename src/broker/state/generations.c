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
        at--;
    } else if (at == generations->count) {
        generations->count++;
    }
    memmove(&generations->items[1], &generations->items[0], at * sizeof generations->items[0]);
    generations->items[0] = (struct generation){broker_id, *directory_id, number};
}

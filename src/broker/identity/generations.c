/* SPDX-License-Identifier: Apache-2.0
 *
 * generations.c -- see generations.h.
 *
 * generations_note() moves the entry that it raises to the front.  After news of A, B, C and A, the
 * order is A, C, B.  So the end of the array holds the entries that a full table or a short record
 * (generation_store.h) leaves out.
 */
#include "broker/identity/generations.h"

#include <string.h>

/* Returns the count when the directory is unknown. */
static uint32_t position_of(const struct generations *generations, uint32_t broker_id,
                            const struct uuid *directory_id)
{
    uint32_t at = 0;
    while (at < generations->count &&
           (generations->items[at].broker_id != broker_id ||
            !uuid_equal(&generations->items[at].directory_id, directory_id))) {
        at++;
    }
    return at;
}

uint64_t generations_find(const struct generations *generations, uint32_t broker_id,
                          const struct uuid *directory_id)
{
    uint32_t at = position_of(generations, broker_id, directory_id);
    return at < generations->count ? generations->items[at].number : 0;
}

struct generation generations_latest(const struct generations *generations, uint32_t broker_id)
{
    for (uint32_t i = 0; i < generations->count; i++) {
        if (generations->items[i].broker_id == broker_id) {
            return generations->items[i];
        }
    }
    return (struct generation){0};
}

void generations_note(struct generations *generations, uint32_t broker_id,
                      const struct uuid *directory_id, uint64_t number)
{
    if (number <= generations_find(generations, broker_id, directory_id)) {
        return;
    }
    uint32_t at = position_of(generations, broker_id, directory_id);
    if (at == GENERATIONS_MAX) {
        at--;
    } else if (at == generations->count) {
        generations->count++;
    }
    memmove(&generations->items[1], &generations->items[0], at * sizeof generations->items[0]);
    generations->items[0] = (struct generation){broker_id, *directory_id, number};
}

void generations_keep_registered(struct generations *generations,
                                 const struct cluster_metadata *metadata)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < generations->count; i++) {
        const struct generation *known = &generations->items[i];
        const struct cluster_broker *broker = cluster_broker_find(metadata, known->broker_id);
        if (broker != NULL && uuid_equal(&broker->directory.id, &known->directory_id)) {
            generations->items[kept++] = *known;
        }
    }
    generations->count = kept;
}

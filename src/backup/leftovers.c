/* SPDX-License-Identifier: Apache-2.0
 *
 * leftovers.c -- see leftovers.h.
 */
#include "backup/leftovers.h"

#include "base/map.h"
#include "base/memory.h"

#include <string.h>

struct leftover {
    int64_t first_seen_ms;
    bool is_known;
    char key[];
};

struct leftovers {
    int64_t retention_ms;
    struct map waiting; /* by key, as is the next */
    struct map judged;  /* in this sweep */
};

struct leftovers *leftovers_new(int64_t retention_ms)
{
    struct leftovers *leftovers = memory_allocate(sizeof *leftovers);
    leftovers->retention_ms = retention_ms;
    map_init(&leftovers->waiting);
    map_init(&leftovers->judged);
    return leftovers;
}

void leftovers_free(struct leftovers *leftovers)
{
    if (leftovers != NULL) {
        map_free_with_values(&leftovers->waiting);
        map_free_with_values(&leftovers->judged);
        memory_free(leftovers);
    }
}

/* Puts a waiting or a new entry into the map. */
static struct leftover *enter(struct leftovers *leftovers, struct map *map, const char *key,
                              int64_t now_ms)
{
    size_t length = strlen(key);
    struct leftover *leftover = map_take_bytes(&leftovers->waiting, key, length);
    if (leftover == NULL) {
        leftover = memory_allocate_zeroed(sizeof *leftover + length + 1);
        leftover->first_seen_ms = now_ms;
        memcpy(leftover->key, key, length + 1);
    }
    map_put_bytes(map, leftover->key, length, leftover);
    return leftover;
}

void leftovers_add_known(struct leftovers *leftovers, const char *key)
{
    enter(leftovers, &leftovers->waiting, key, 0)->is_known = true;
}

bool leftovers_judge(struct leftovers *leftovers, const char *key, int64_t now_ms)
{
    const struct leftover *leftover = enter(leftovers, &leftovers->judged, key, now_ms);
    return leftover->is_known || now_ms - leftover->first_seen_ms > leftovers->retention_ms;
}

void leftovers_end_sweep(struct leftovers *leftovers)
{
    map_free_with_values(&leftovers->waiting);
    leftovers->waiting = leftovers->judged;
    map_init(&leftovers->judged);
}

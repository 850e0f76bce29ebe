/* SPDX-License-Identifier: Apache-2.0
 *
 * map.h -- hash tables from a number, or from a short byte string, to a pointer.
 *
 * The table owns neither keys nor values.  A byte key is borrowed and must live as long as its
 * entry; usually it is part of the value.  Iteration follows the order of the slots: it is stable
 * while nothing is inserted or removed, but differs between processes (hash.h).
 *
 * Locality: the owner of the table.
 */
#ifndef BASE_MAP_H
#define BASE_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct map_slot;

struct map {
    struct map_slot *slots;
    size_t slot_count; /* 0 or a power of two */
    size_t count;
};

void map_init(struct map *map);
void map_free(struct map *map);
/* Also passes every value to memory_free(). */
void map_free_with_values(struct map *map);
/* Frees the slots that removed entries have left.  Changes the order of iteration. */
void map_shrink(struct map *map);

/* Number keys.  map_put() returns the value that it has replaced, or NULL; map_take() removes the
 * entry and returns its value. */
void *map_get(const struct map *map, uint64_t key);
void *map_put(struct map *map, uint64_t key, void *value);
void *map_take(struct map *map, uint64_t key);

/* Keys of bytes (topic names, uuids).  A map uses only one kind of key. */
void *map_get_bytes(const struct map *map, const void *key, size_t length);
void *map_put_bytes(struct map *map, const void *key, size_t length, void *value);
void *map_take_bytes(struct map *map, const void *key, size_t length);

/* Walks all values: start with position 0; returns NULL at the end. */
void *map_next(const struct map *map, size_t *position);

#endif

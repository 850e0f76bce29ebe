/* SPDX-License-Identifier: Apache-2.0
 *
 * key_table.h -- a table of keys with the newest offset of each, in bounded memory.
 *
 * The table stores and compares whole keys, so a hash collision never mixes up two keys.  A full
 * table refuses new keys, and its owner continues later with another table.
 *
 * Locality: its owner.
 */
#ifndef LOG_COMPACTION_KEY_TABLE_H
#define LOG_COMPACTION_KEY_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct key_slot {
    uint32_t hash;
    uint32_t place; /* position of the key in bytes, plus 1; 0: free */
    uint64_t offset;
};

struct key_table {
    size_t bytes_max; /* bound for slots and keys together */
    struct key_slot *slots;
    size_t slot_count; /* 0 or a power of two */
    size_t key_count;
    uint8_t *bytes; /* the keys, each preceded by its length */
    size_t bytes_used;
    size_t bytes_capacity;
};

/* Memory grows with the keys. */
void key_table_init(struct key_table *table, size_t bytes_max);
void key_table_free(struct key_table *table);

/* Sets the newest offset of a key; offsets ascend from call to call.  Returns false when the table
 * is full.  The first key always fits. */
bool key_table_put(struct key_table *table, const uint8_t *key, size_t length, uint64_t offset);
/* Returns false when the table does not have the key. */
bool key_table_find(const struct key_table *table, const uint8_t *key, size_t length,
                    uint64_t *offset);

#endif

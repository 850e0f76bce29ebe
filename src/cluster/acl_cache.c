/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_cache.c -- see acl_cache.h.
 */
#include "cluster/acl_cache.h"

#include "base/crc32c.h"
#include "base/memory.h"
#include "cluster/name.h"

#define SLOTS_PER_ACL 16
#define SLOTS_MAX 4096
#define TEXT_BYTES_MAX 208 /* makes a slot 256 bytes long */

/* A question as bytes without padding. */
struct acl_cache_key {
    uint8_t principal_bytes;
    uint8_t name_bytes;
    uint8_t operation;
    uint8_t resource_type;
    struct cluster_address address;
    char texts[TEXT_BYTES_MAX];
};

struct acl_cache_slot {
    uint64_t generation;
    struct acl_decision decision;
    struct acl_cache_key key;
};

void acl_cache_reset(struct acl_cache *cache, size_t acl_count)
{
    cache->generation++;
    if (cache->slot_count < SLOTS_MAX && cache->slot_count < SLOTS_PER_ACL * acl_count) {
        cache->slot_count = cache->slot_count > 0 ? 4 * cache->slot_count : SLOTS_PER_ACL;
        memory_free(cache->slots);
        cache->slots = memory_allocate_zeroed(cache->slot_count * sizeof *cache->slots);
    }
}

struct acl_decision *acl_cache_place(const struct acl_cache *cache,
                                     const struct acl_question *question, bool *is_known)
{
    size_t text_bytes =
        wire_string_bytes(question->principal) + wire_string_bytes(question->resource_name);
    *is_known = false;
    if (cache->slot_count == 0 || text_bytes > TEXT_BYTES_MAX) {
        return NULL;
    }
    struct acl_cache_key key = {
        .principal_bytes = (uint8_t)question->principal.length,
        .name_bytes = (uint8_t)question->resource_name.length,
        .operation = (uint8_t)question->operation,
        .resource_type = (uint8_t)question->resource_type,
        .address = question->address,
    };
    char *space = key.texts;
    name_copy(&space, question->principal);
    name_copy(&space, question->resource_name);
    size_t length = offsetof(struct acl_cache_key, texts) + text_bytes;
    struct acl_cache_slot *slot = &cache->slots[crc32c(0, &key, length) & (cache->slot_count - 1)];
    *is_known = slot->generation == cache->generation && memcmp(&slot->key, &key, length) == 0;
    if (!*is_known) {
        slot->generation = cache->generation;
        slot->key = key;
    }
    return &slot->decision;
}

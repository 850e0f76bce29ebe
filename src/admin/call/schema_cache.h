/* SPDX-License-Identifier: Apache-2.0
 *
 * schema_cache.h -- texts by the id or GUID of a schema, within a limit of memory.
 *
 * An id never gets another schema, so a text is never wrong.  But the schema may have been deleted
 * permanently at another broker.  So a text is due for a check after SCHEMA_CACHE_CHECK_NS.
 *
 * Locality: any thread; a mutex guards the cache.
 */
#ifndef ADMIN_CALL_SCHEMA_CACHE_H
#define ADMIN_CALL_SCHEMA_CACHE_H

#include "base/uuid.h"

#define SCHEMA_CACHE_CHECK_NS 300000000000ull

struct schema_key {
    int32_t id; /* 0: by GUID */
    struct uuid guid;
    int32_t form; /* enum schema_form; the struct has no padding, so its bytes can be hashed */
};

struct schema_cache;

struct schema_cache *schema_cache_new(size_t bytes_max);
void schema_cache_free(struct schema_cache *cache);

/* Returns a copy, which the caller frees with free(), or NULL.   With is_due NULL, a text that is
 * due for its check counts as missing.  Otherwise *is_due asks the caller to check the text; other
 * readers get it meanwhile. */
char *schema_cache_get(struct schema_cache *cache, const struct schema_key *key, uint64_t now_ns,
                       bool *is_due);
/* Stores a copy of the text, and drops the least recently used ones.  Does nothing when the cache
 * was cleared after read_ns, the time before the caller asked for the text.  NULL removes the key.
 */
void schema_cache_put(struct schema_cache *cache, const struct schema_key *key, const char *text,
                      uint64_t read_ns);
void schema_cache_clear(struct schema_cache *cache, uint64_t now_ns);

#endif

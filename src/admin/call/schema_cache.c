/* SPDX-License-Identifier: Apache-2.0
 *
 * schema_cache.c -- a map, and a list in the order of use.
 */
#include "admin/call/schema_cache.h"

#include "base/list.h"
#include "base/map.h"
#include "base/memory.h"

#include <pthread.h>
#include <string.h>

struct cached {
    struct list_node node;
    struct schema_key key;
    uint64_t check_ns;
    size_t bytes;
    char text[];
};

struct schema_cache {
    pthread_mutex_t mutex;
    struct map by_key;
    struct list by_use; /* the least recently used first */
    size_t bytes;
    size_t bytes_max;
    uint64_t cleared_ns;
};

struct schema_cache *schema_cache_new(size_t bytes_max)
{
    struct schema_cache *cache = memory_allocate_zeroed(sizeof *cache);
    pthread_mutex_init(&cache->mutex, NULL);
    map_init(&cache->by_key);
    list_init(&cache->by_use);
    cache->bytes_max = bytes_max;
    return cache;
}

void schema_cache_free(struct schema_cache *cache)
{
    map_free_with_values(&cache->by_key);
    pthread_mutex_destroy(&cache->mutex);
    memory_free(cache);
}

static void drop(struct schema_cache *cache, const struct schema_key *key)
{
    struct cached *cached = map_take_bytes(&cache->by_key, key, sizeof *key);
    if (cached != NULL) {
        list_remove(&cached->node);
        cache->bytes -= cached->bytes;
        memory_free(cached);
    }
}

static void shrink_to(struct schema_cache *cache, size_t bytes)
{
    while (cache->bytes > bytes) {
        drop(cache, &container_of(list_first(&cache->by_use), struct cached, node)->key);
    }
}

char *schema_cache_get(struct schema_cache *cache, const struct schema_key *key, uint64_t now_ns,
                       bool *is_due)
{
    char *text = NULL;
    pthread_mutex_lock(&cache->mutex);
    struct cached *cached = map_get_bytes(&cache->by_key, key, sizeof *key);
    bool needs_check = cached == NULL || now_ns >= cached->check_ns;
    if (cached != NULL && (!needs_check || is_due != NULL)) {
        cached->check_ns = needs_check ? now_ns + SCHEMA_CACHE_CHECK_NS : cached->check_ns;
        list_remove(&cached->node);
        list_append(&cache->by_use, &cached->node);
        text = strdup(cached->text);
    }
    pthread_mutex_unlock(&cache->mutex);
    if (is_due != NULL) {
        *is_due = needs_check || text == NULL;
    }
    return text;
}

void schema_cache_put(struct schema_cache *cache, const struct schema_key *key, const char *text,
                      uint64_t read_ns)
{
    pthread_mutex_lock(&cache->mutex);
    drop(cache, key);
    if (text != NULL && read_ns > cache->cleared_ns) {
        size_t text_bytes = strlen(text) + 1;
        struct cached *cached = memory_allocate(sizeof *cached + text_bytes);
        *cached = (struct cached){.key = *key,
                                  .check_ns = read_ns + SCHEMA_CACHE_CHECK_NS,
                                  .bytes = sizeof *cached + text_bytes};
        memcpy(cached->text, text, text_bytes);
        map_put_bytes(&cache->by_key, &cached->key, sizeof cached->key, cached);
        list_append(&cache->by_use, &cached->node);
        cache->bytes += cached->bytes;
        shrink_to(cache, cache->bytes_max);
    }
    pthread_mutex_unlock(&cache->mutex);
}

void schema_cache_clear(struct schema_cache *cache, uint64_t now_ns)
{
    pthread_mutex_lock(&cache->mutex);
    shrink_to(cache, 0);
    cache->cleared_ns = now_ns > cache->cleared_ns ? now_ns : cache->cleared_ns;
    pthread_mutex_unlock(&cache->mutex);
}

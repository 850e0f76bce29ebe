/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_partitions.c -- sets of topic partitions, as sorted arrays.
 *
 * Locality: plain data.
 */
#include "base/array.h"
#include "consumer/modern/modern_private.h"

#include <stdlib.h>
#include <string.h>

static int compare(const void *left_item, const void *right_item)
{
    const struct modern_partition *left = left_item;
    const struct modern_partition *right = right_item;
    int order = memcmp(&left->topic_id, &right->topic_id, sizeof left->topic_id);
    return order != 0 ? order : (left->index > right->index) - (left->index < right->index);
}

void modern_partitions_add(struct modern_partitions *set, struct modern_partition partition)
{
    array_reserve(set->items, set->capacity, set->count + 1);
    set->items[set->count++] = partition;
}

void modern_partitions_add_topic(struct modern_partitions *set, const struct uuid *topic_id,
                                 const int32_t *indexes, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        modern_partitions_add(set, (struct modern_partition){*topic_id, indexes[i], 0});
    }
}

void modern_partitions_sort(struct modern_partitions *set)
{
    if (set->count < 2) {
        return;
    }
    qsort(set->items, set->count, sizeof set->items[0], compare);
    uint32_t count = 1;
    for (uint32_t i = 1; i < set->count; i++) {
        if (compare(&set->items[count - 1], &set->items[i]) != 0) {
            set->items[count++] = set->items[i];
        }
    }
    set->count = count;
}

void modern_partitions_free(struct modern_partitions *set)
{
    memory_free(set->items);
    *set = (struct modern_partitions){0};
}

struct modern_partitions modern_partitions_copy(const struct modern_partitions *set)
{
    struct modern_partitions copy = {0};
    for (uint32_t i = 0; i < set->count; i++) {
        modern_partitions_add(&copy, set->items[i]);
    }
    return copy;
}

const struct modern_partition *modern_partitions_find(const struct modern_partitions *set,
                                                      const struct modern_partition *partition)
{
    return set->count > 0 ? bsearch(partition, set->items, set->count, sizeof *partition, compare)
                          : NULL;
}

bool modern_partitions_equal(const struct modern_partitions *left,
                             const struct modern_partitions *right)
{
    bool is_equal = left->count == right->count;
    for (uint32_t i = 0; is_equal && i < left->count; i++) {
        is_equal = compare(&left->items[i], &right->items[i]) == 0;
    }
    return is_equal;
}

static bool begins_topic(const struct modern_partitions *set, uint32_t i)
{
    return i == 0 || !uuid_equal(&set->items[i - 1].topic_id, &set->items[i].topic_id);
}

bool modern_partitions_list(const struct modern_partitions *set, struct arena *arena,
                            struct modern_assignment *listed)
{
    size_t topic_count = 0;
    for (uint32_t i = 0; i < set->count; i++) {
        topic_count += begins_topic(set, i);
    }
    int32_t *indexes = arena_allocate_array(arena, set->count, sizeof indexes[0]);
    listed->topics = arena_allocate_array(arena, topic_count, sizeof listed->topics[0]);
    listed->topic_count = 0;
    if (indexes == NULL || listed->topics == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < set->count; i++) {
        if (begins_topic(set, i)) {
            listed->topics[listed->topic_count++] = (struct modern_topic_partitions){
                .topic_id = set->items[i].topic_id, .partitions = &indexes[i]};
        }
        indexes[i] = set->items[i].index;
        listed->topics[listed->topic_count - 1].partition_count++;
    }
    return true;
}

bool modern_partitions_list_named(const struct modern_partitions *set,
                                  const struct modern_host *host, struct arena *arena,
                                  struct modern_assignment *listed)
{
    bool fits = modern_partitions_list(set, arena, listed);
    int32_t count = 0;
    for (int32_t i = 0; i < listed->topic_count; i++) {
        struct modern_topic_partitions each = listed->topics[i];
        struct modern_topic topic;
        if (host->topic_by_id(host->owner, &each.topic_id, &topic)) {
            fits = consumer_string_export(arena, topic.name, &each.topic) && fits;
            listed->topics[count++] = each;
        }
    }
    listed->topic_count = count;
    return fits;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_set.c -- see partition_set.h.
 */
#include "cli/client/partition_set.h"

#include "base/array.h"

#include <string.h>

#define ITEM_BYTES sizeof(struct admin_partition *)

/* The client keeps all partitions in one sorted array, so their addresses give the order. */
static int32_t count_before(const struct partition_set *set,
                            const struct admin_partition *partition)
{
    int32_t low = 0;
    for (int32_t high = set->count; low < high;) {
        int32_t middle = low + (high - low) / 2;
        if (set->items[middle] < partition) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

int32_t partition_set_find(const struct partition_set *set, const struct admin_partition *partition)
{
    int32_t position = partition != NULL ? count_before(set, partition) : set->count;
    return position < set->count && set->items[position] == partition ? position : -1;
}

static void grow(struct admin_client *admin, struct partition_set *set)
{
    const struct admin_partition **before = set->items;
    set->capacity = array_grown(set->capacity, set->capacity + 1, INT32_MAX);
    set->items = admin_allocate(admin, set->capacity, ITEM_BYTES);
    for (int32_t i = 0; i < set->count; i++) {
        set->items[i] = before[i];
    }
}

bool partition_set_add(struct admin_client *admin, struct partition_set *set,
                       const struct admin_partition *partition)
{
    require(partition >= admin->partitions &&
            partition < admin->partitions + admin->partition_count);
    int32_t position = count_before(set, partition);
    if (position < set->count && set->items[position] == partition) {
        return false;
    }
    if ((size_t)set->count == set->capacity) {
        grow(admin, set);
    }
    memmove(&set->items[position + 1], &set->items[position],
            (size_t)(set->count - position) * ITEM_BYTES);
    set->items[position] = partition;
    set->count++;
    return true;
}

void partition_set_add_topic(struct admin_client *admin, struct partition_set *set,
                             const struct admin_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        partition_set_add(admin, set, &topic->partitions[i]);
    }
}

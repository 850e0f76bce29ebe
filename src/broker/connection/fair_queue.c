/* SPDX-License-Identifier: Apache-2.0
 *
 * fair_queue.c -- see fair_queue.h.
 */
#include "broker/connection/fair_queue.h"

#include "base/assert.h"
#include "base/memory.h"

struct fair_lane {
    struct list_node node;
    struct list entries;
    uint32_t slot;
    size_t weight;
};

void fair_queue_init(struct fair_queue *queue)
{
    *queue = (struct fair_queue){0};
    list_init(&queue->lanes);
    map_init(&queue->lanes_by_slot);
}

void fair_queue_free(struct fair_queue *queue)
{
    require(queue->count == 0);
    map_free(&queue->lanes_by_slot);
}

void fair_queue_append(struct fair_queue *queue, struct fair_entry *entry, uint32_t slot)
{
    require(entry->lane == NULL);
    struct fair_lane *lane = map_get(&queue->lanes_by_slot, slot);
    if (lane == NULL) {
        lane = memory_allocate_zeroed(sizeof *lane);
        lane->slot = slot;
        list_init(&lane->entries);
        list_append(&queue->lanes, &lane->node);
        map_put(&queue->lanes_by_slot, slot, lane);
    }
    entry->lane = lane;
    list_append(&lane->entries, &entry->node);
    queue->count++;
}

void fair_queue_set_weight(struct fair_queue *queue, struct fair_entry *entry, size_t weight)
{
    require(entry->lane != NULL);
    entry->lane->weight = entry->lane->weight - entry->weight + weight;
    queue->weight = queue->weight - entry->weight + weight;
    entry->weight = weight;
}

void fair_queue_remove(struct fair_queue *queue, struct fair_entry *entry)
{
    struct fair_lane *lane = entry->lane;
    if (lane == NULL) {
        return;
    }
    fair_queue_set_weight(queue, entry, 0);
    list_remove(&entry->node);
    entry->lane = NULL;
    queue->count--;
    if (list_is_empty(&lane->entries)) {
        list_remove(&lane->node);
        map_take(&queue->lanes_by_slot, lane->slot);
        memory_free(lane);
    }
}

static struct fair_entry *oldest_of(const struct fair_lane *lane)
{
    return container_of(list_first(&lane->entries), struct fair_entry, node);
}

struct fair_entry *fair_queue_take(struct fair_queue *queue)
{
    struct list_node *node = list_take_first(&queue->lanes);
    if (node == NULL) {
        return NULL;
    }
    list_append(&queue->lanes, node);
    struct fair_entry *entry = oldest_of(container_of(node, struct fair_lane, node));
    fair_queue_remove(queue, entry);
    return entry;
}

struct fair_entry *fair_queue_oldest_of_heaviest(const struct fair_queue *queue)
{
    const struct fair_lane *heaviest = NULL;
    list_for_each(&queue->lanes, node)
    {
        const struct fair_lane *lane = container_of(node, struct fair_lane, node);
        if (heaviest == NULL || lane->weight > heaviest->weight) {
            heaviest = lane;
        }
    }
    return heaviest != NULL ? oldest_of(heaviest) : NULL;
}

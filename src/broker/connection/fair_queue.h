/* SPDX-License-Identifier: Apache-2.0
 *
 * fair_queue.h -- a queue with one lane for each address, so that an address with many entries
 * harms only itself.
 *
 * Locality: the owner of the queue.
 */
#ifndef BROKER_CONNECTION_FAIR_QUEUE_H
#define BROKER_CONNECTION_FAIR_QUEUE_H

#include "base/list.h"
#include "base/map.h"

struct fair_lane;

/* Embedded in its owner.  A zeroed entry is in no queue. */
struct fair_entry {
    struct list_node node;
    struct fair_lane *lane; /* NULL: in no queue */
    size_t weight;
};

struct fair_queue {
    struct list lanes; /* in the order of their turns; none is empty */
    struct map lanes_by_slot;
    size_t count;
    size_t weight; /* of all entries */
};

void fair_queue_init(struct fair_queue *queue);
/* Requires that the queue is empty. */
void fair_queue_free(struct fair_queue *queue);

/* Appends an entry of weight 0.  slot: the number of its address (admission.h). */
void fair_queue_append(struct fair_queue *queue, struct fair_entry *entry, uint32_t slot);
void fair_queue_set_weight(struct fair_queue *queue, struct fair_entry *entry, size_t weight);
/* Accepts an entry that is in no queue. */
void fair_queue_remove(struct fair_queue *queue, struct fair_entry *entry);

/* Removes and returns the oldest entry of the lane whose turn it is, or NULL. */
struct fair_entry *fair_queue_take(struct fair_queue *queue);
/* Returns the oldest entry of the heaviest lane, or NULL.  The oldest of equal lanes counts. */
struct fair_entry *fair_queue_oldest_of_heaviest(const struct fair_queue *queue);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * deferred.h -- the failed records of a share-partition that wait outside its window: for the end
 * of their back-off, for their dead-letter topic, or parked for an operator.
 *
 * Records with the same state and delivery count wait equally long, so each such list is a FIFO.
 * The cost of a change therefore does not grow with the number of waiting records.  The stored form
 * is a checkpoint of the lists, and with each state what has left and come since.
 *
 * Locality: the owner of the window.
 */
#ifndef SHARE_DEFERRED_H
#define SHARE_DEFERRED_H

#include <stdbool.h>
#include <stdint.h>

#define SHARE_DEFERRED_MAX 500000
#define SHARE_DEFERRED_LISTS_MAX 64

struct share_failure {
    int64_t offset;
    int64_t time_ms;
};

struct share_failures {
    struct share_failure *at; /* from first up to end */
    uint32_t first;
    uint32_t end;
    uint32_t capacity;
};

struct share_deferred_kind {
    int16_t delivery_count;
    bool is_archiving;
    bool is_rejected;
};

struct share_deferred_list {
    struct share_deferred_kind kind;
    struct share_failures records;
    struct share_failures minima; /* the records whose offset is below all later ones */
    uint32_t checkpoint_taken;    /* records of the checkpoint that have left */
    uint32_t checkpoint_left;     /* the first records, which are in the checkpoint */
};

/* Begins zeroed. */
struct share_deferred {
    struct share_deferred_list *lists;
    uint32_t list_count;
    uint32_t list_capacity;
    int64_t count;
    int64_t archiving;     /* among them */
    int64_t checkpoint_id; /* 0: there is none */
    int64_t written_count; /* of records outside the checkpoint, over all states since then */
};

static inline uint32_t share_deferred_length(const struct share_deferred_list *list)
{
    return list->records.end - list->records.first;
}

void share_deferred_clear(struct share_deferred *deferred);
/* Finds or adds a list, which is valid until the next call.  Returns NULL when there are too many,
 * but never for the delivery count 0, which unparked records have. */
struct share_deferred_list *share_deferred_list(struct share_deferred *deferred,
                                                struct share_deferred_kind kind);
void share_deferred_add(struct share_deferred *deferred, struct share_deferred_list *list,
                        struct share_failure failure);
/* Removes the first record of the list, and returns its offset. */
int64_t share_deferred_take(struct share_deferred *deferred, struct share_deferred_list *list);
/* Returns INT64_MAX without records.  with_archiving: the records that are given up count too. */
int64_t share_deferred_lowest_offset(const struct share_deferred *deferred, bool with_archiving);
/* Forgets all other offsets, and the checkpoint. */
void share_deferred_keep(struct share_deferred *deferred, int64_t first_offset, int64_t end_offset);

#endif

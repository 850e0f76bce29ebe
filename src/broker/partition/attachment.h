/* SPDX-License-Identifier: Apache-2.0
 *
 * attachment.h -- the partition's side of partition_feature.h.
 *
 * Locality: the shard of the partition.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_PARTITION_ATTACHMENT_H
#define BROKER_PARTITION_ATTACHMENT_H

#include "broker/partition/partition_state.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_shard.h"

struct attachment {
    struct attachment *next; /* in the order of the table */
    const struct partition_feature *feature;
    max_align_t state[];
};

/* NOLINTBEGIN(bugprone-macro-parentheses): row and at are the names of new variables */
#define for_each_feature(partition, row)                                                           \
    for (const struct partition_feature *const *row =                                              \
             (partition)->shard->hooks->partition_features;                                        \
         *row != NULL; row++)

#define for_each_attachment(partition, at)                                                         \
    for (const struct attachment *at = (partition)->attachments; at != NULL; at = at->next)
/* NOLINTEND(bugprone-macro-parentheses) */

/* Calls one function of all attached features that have it. */
#define attachments_call(partition, function, ...)                                                 \
    do {                                                                                           \
        for_each_attachment (partition, called) {                                                  \
            if (called->feature->function != NULL) {                                               \
                called->feature->function(partition, ##__VA_ARGS__);                               \
            }                                                                                      \
        }                                                                                          \
    } while (0)

void attachments_add_wanted(struct partition *partition);
void attachments_free(struct partition *partition);
/* Both attach the owner of the entry first.  A note without an owner is ignored. */
void attachments_apply(struct partition *partition, const struct wire_batch *batch);
void attachments_note(struct partition *partition, const uint8_t *note, size_t length);
/* Asks the features until one refuses the batch or lets it wait; see admit. */
bool attachments_admit(struct partition *partition, struct produce_item *item,
                       enum wire_error *error, const char **message);

#endif

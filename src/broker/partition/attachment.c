/* SPDX-License-Identifier: Apache-2.0
 *
 * attachment.c -- attaches features to a partition, and passes entries and batches to them.
 */
#include "broker/partition/attachment.h"

#include "base/assert.h"
#include "base/memory.h"

void *partition_attached(const struct partition *partition, const struct partition_feature *feature)
{
    struct attachment *at = partition->attachments;
    while (at != NULL && at->feature != feature) {
        at = at->next;
    }
    return at != NULL ? at->state : NULL;
}

/* Returns the link behind the attached features of all earlier rows. */
static struct attachment **place_of(struct partition *partition,
                                    const struct partition_feature *feature)
{
    struct attachment **place = &partition->attachments;
    for_each_feature (partition, row) {
        if (*row == feature) {
            return place;
        }
        if (*place != NULL && (*place)->feature == *row) {
            place = &(*place)->next;
        }
    }
    unreachable_code();
}

void *partition_attach(struct partition *partition, const struct partition_feature *feature)
{
    struct attachment **place = place_of(partition, feature);
    if (*place != NULL && (*place)->feature == feature) {
        return (*place)->state;
    }
    struct attachment *added = memory_allocate_zeroed(sizeof *added + feature->state_bytes);
    added->feature = feature;
    added->next = *place;
    *place = added;
    if (feature->attach != NULL) {
        feature->attach(partition);
    }
    return added->state;
}

void attachments_add_wanted(struct partition *partition)
{
    for_each_feature (partition, row) {
        if ((*row)->is_wanted != NULL && (*row)->is_wanted(partition)) {
            (void)partition_attach(partition, *row);
        }
    }
}

void attachments_free(struct partition *partition)
{
    attachments_call(partition, detach);
    while (partition->attachments != NULL) {
        struct attachment *first = partition->attachments;
        partition->attachments = first->next;
        memory_free(first);
    }
}

/* ---- Entries of the log ---- */

void attachments_apply(struct partition *partition, const struct wire_batch *batch)
{
    if (wire_batch_is_control(batch)) {
        for_each_feature (partition, row) {
            if ((*row)->owns_control_batch != NULL && (*row)->owns_control_batch(batch)) {
                (void)partition_attach(partition, *row);
            }
        }
    }
    attachments_call(partition, apply, batch);
}

void attachments_note(struct partition *partition, const uint8_t *note, size_t length)
{
    uint32_t kind = length > 0 && note[0] < 32 ? 1u << note[0] : 0;
    for_each_feature (partition, row) {
        if (((*row)->note_kinds & kind) != 0) {
            (void)partition_attach(partition, *row);
            (*row)->note(partition, note, length);
        }
    }
}

void partition_adopt_log(struct partition *partition)
{
    producer_forget_idle(partition->producers);
    attachments_call(partition, adopted);
}

/* ---- Appends ---- */

enum partition_gate partition_gate(const struct partition *partition)
{
    enum partition_gate strictest = PARTITION_GATE_OPEN;
    for_each_attachment (partition, at) {
        if (at->feature->gate != NULL) {
            enum partition_gate gate = at->feature->gate(partition);
            strictest = gate > strictest ? gate : strictest;
        }
    }
    return strictest;
}

bool attachments_admit(struct partition *partition, struct produce_item *item,
                       enum wire_error *error, const char **message)
{
    *error = WIRE_ERROR_NONE;
    for_each_attachment (partition, at) {
        if (*error == WIRE_ERROR_NONE && at->feature->admit != NULL &&
            !at->feature->admit(partition, item, error, message)) {
            return false;
        }
    }
    return true;
}

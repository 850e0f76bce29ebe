/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_delete.c -- deletes records: moves the start of a partition's log on all its replicas.
 *
 * The move is an entry of the partition's Raft log without an offset (docs/internals/adr/0009). The
 * request is answered when the entry is committed and this leader's own start has moved.  Every
 * later leader has the entry in its log before it serves.  A second request for the same move waits
 * for the first entry.
 *
 * Locality: the shard of the partitions.
 */
#include "broker/partition/partition_state.h"

#include "broker/partition/partition_tier.h"
#include "broker/partition/replica_error.h"

static void complete(struct delete_item *item, enum wire_error error, int64_t low_watermark)
{
    list_remove(&item->node);
    item->head.error = error;
    item->low_watermark = low_watermark;
    scatter_item_done(&item->head);
}

static void refuse(struct delete_item *item, enum wire_error error)
{
    complete(item, error, -1);
}

/* Returns the error that forbids the deletion, or NONE.  Replaces an offset of -1 by the high
 * watermark. */
static enum wire_error check(const struct partition *partition, struct delete_item *item)
{
    enum wire_error error = partition_leads(partition, &item->head);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (partition->is_internal) {
        return WIRE_ERROR_INVALID_TOPIC_EXCEPTION;
    }
    if (!partition->rules.deletes_old) {
        return WIRE_ERROR_POLICY_VIOLATION;
    }
    int64_t high_watermark = (int64_t)replica_high_watermark(partition->group);
    item->offset = item->offset == DELETE_TO_HIGH_WATERMARK ? high_watermark : item->offset;
    return item->offset < 0 || item->offset > high_watermark ? WIRE_ERROR_OFFSET_OUT_OF_RANGE
                                                             : WIRE_ERROR_NONE;
}

static bool is_proposed(const struct partition *partition, int64_t offset)
{
    list_for_each(&partition->deletes, node)
    {
        if (container_of(node, struct delete_item, node)->offset >= offset) {
            return true;
        }
    }
    return false;
}

static void begin(struct scatter_item *head)
{
    struct delete_item *item = container_of(head, struct delete_item, head);
    struct partition *partition = partition_of_item(head);
    list_node_init(&item->node);
    enum wire_error error =
        partition == NULL ? WIRE_ERROR_NOT_LEADER_OR_FOLLOWER : check(partition, item);
    if (error != WIRE_ERROR_NONE) {
        refuse(item, error);
        return;
    }
    int64_t start_offset = (int64_t)partition_log_start(partition);
    if (item->offset <= start_offset) {
        complete(item, WIRE_ERROR_NONE, start_offset);
        return;
    }
    if (!is_proposed(partition, item->offset)) {
        enum replica_result result =
            replica_propose_start(partition->group, (uint64_t)item->offset);
        if (result != REPLICA_OK) {
            /* A busy leader is handing its leadership over, so the client should look for the next.
             */
            refuse(item, replica_error(result == REPLICA_BUSY ? REPLICA_NOT_LEADER : result));
            return;
        }
    }
    list_append(&partition->deletes, &item->node);
}

static void expire(struct scatter_item *head)
{
    refuse(container_of(head, struct delete_item, head), WIRE_ERROR_REQUEST_TIMED_OUT);
}

const struct scatter_type delete_scatter_type = {
    .perform_item = begin,
    .expire_item = expire,
    .refuses_duplicates = true,
};

/* Answers the items that wait for a start up to this offset; error NONE: the start has moved. */
static void complete_waiting(struct partition *partition, int64_t offset, enum wire_error error)
{
    struct list waiting;
    struct list_node *node = NULL;
    list_init_from(&waiting, &partition->deletes);
    while ((node = list_take_first(&waiting)) != NULL) {
        struct delete_item *item = container_of(node, struct delete_item, node);
        if (item->offset > offset) {
            list_append(&partition->deletes, node);
        } else if (error == WIRE_ERROR_NONE) {
            complete(item, error, offset);
        } else {
            (void)partition_leads(partition, &item->head); /* the leader */
            refuse(item, error);
        }
    }
}

void partition_complete_deletes(struct partition *partition)
{
    complete_waiting(partition, (int64_t)partition_log_start(partition), WIRE_ERROR_NONE);
}

void partition_fail_deletes(struct partition *partition)
{
    complete_waiting(partition, INT64_MAX, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
}

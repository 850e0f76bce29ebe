/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_markers.c -- appends transaction markers, and answers when they are committed.
 *
 * No limit for producers holds a marker back, because readers and retention wait for it.  A marker
 * passes a nearly full disk, min.insync.replicas, and the batches that wait for space in the log.
 *
 * Locality: the shard of the partitions.
 */
#include "broker/partition/partition_markers.h"

#include "broker/partition/partition_state.h"
#include "broker/partition/partition_transactions.h"
#include "broker/partition/replica_error.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"

static struct marker_item *first_item(const struct list *list)
{
    struct list_node *node = list_first(list);
    return node == NULL ? NULL : container_of(node, struct marker_item, node);
}

static void complete(struct marker_item *item, enum wire_error error)
{
    list_remove(&item->node);
    item->head.error = error;
    scatter_item_done(&item->head);
}

static bool bumps_epoch(const struct marker_item *item)
{
    return item->transaction_version >= CLUSTER_TRANSACTIONS_V2;
}

/* A marker of transactions v2 often arrives while the next transaction is verified. */
static void void_verifications(struct partition *partition, const struct marker_item *item)
{
    partition_void_verifications(partition, item->marker.producer_id,
                                 bumps_epoch(item) ? item->marker.producer_epoch - 1 : INT16_MAX);
}

static enum replica_result propose(struct partition *partition, struct marker_item *item)
{
    struct wire_marker marker = item->marker;
    /* A new epoch tells transactions apart without a serial. */
    marker.serial = bumps_epoch(item) ? 0 : producer_marker_serial(partition->producers, &marker);
    int64_t now_ms = io_wall_ms(partition->shard->loop);
    struct buf *buf = wire_marker_build(&marker, now_ms);
    if (partition->rules.log_append_time) {
        wire_batch_set_append_time(buf->data, buf->length_bytes, now_ms);
    }
    uint64_t offset = 0;
    enum replica_result result =
        replica_propose(partition->group, buf, buf->data, buf->length_bytes, 1, &offset);
    if (result == REPLICA_OK) {
        struct wire_batch batch;
        (void)wire_batch_read(&batch, buf->data, buf->length_bytes);
        producer_appended(partition->producers, &batch, (int64_t)offset);
        void_verifications(partition, item);
        item->end_offset = offset + 1;
    }
    buf_release(buf);
    return result;
}

/* A verdict that rests on uncommitted batches would be wrong if they were lost. */
static void complete_when_committed(struct partition *partition, struct marker_item *item,
                                    enum wire_error error)
{
    if (item->end_offset <= replica_high_watermark(partition->group)) {
        complete(item, error);
        return;
    }
    item->head.error = error;
    list_remove(&item->node);
    list_append(&partition->transactions.markers_appended, &item->node);
}

/* Returns false when the log is full or the leader not ready: the item stays where it is. */
static bool try_append(struct partition *partition, struct marker_item *item)
{
    if (partition_takes_over(partition)) {
        return false;
    }
    enum wire_error error = partition_leads(partition, &item->head);
    if (error != WIRE_ERROR_NONE) {
        complete(item, error);
        return true;
    }
    enum partition_gate gate = partition_gate(partition);
    if (gate == PARTITION_GATE_CLOSED) {
        /* The transaction names this topic, but has no record here. */
        void_verifications(partition, item);
        complete(item, WIRE_ERROR_NONE);
        return true;
    }
    /* Only the rules can tell whether an empty log is closed. */
    bool may_be_closed =
        !partition->knows_rules && log_next_offset(replica_group_log(partition->group)) == 0;
    if (gate == PARTITION_GATE_OPENING || may_be_closed) {
        return false;
    }
    enum producer_verdict verdict = producer_check_marker(
        partition->producers, &item->marker, bumps_epoch(item), &item->end_offset, &error);
    enum replica_result result = verdict == PRODUCER_APPEND ? propose(partition, item) : REPLICA_OK;
    if (result == REPLICA_FULL || result == REPLICA_NOT_READY || result == REPLICA_BUSY) {
        return false;
    }
    if (result == REPLICA_OK) {
        complete_when_committed(partition, item, error);
    } else {
        complete(item, replica_error(result));
    }
    return true;
}

/* ---- An item ---- */

static void begin(struct scatter_item *head)
{
    struct marker_item *item = container_of(head, struct marker_item, head);
    struct partition *partition = partition_of_item(head);
    list_node_init(&item->node);
    if (item->marker.producer_id < 0 || item->marker.producer_epoch < 0) {
        complete(item, WIRE_ERROR_INVALID_PRODUCER_EPOCH);
    } else if (partition == NULL) {
        complete(item, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    } else if (!try_append(partition, item)) {
        list_append(&partition->transactions.markers_held, &item->node);
    }
}

static void expire(struct scatter_item *head)
{
    complete(container_of(head, struct marker_item, head), WIRE_ERROR_REQUEST_TIMED_OUT);
}

const struct scatter_type marker_scatter_type = {
    .perform_item = begin,
    .expire_item = expire,
    .timeout_ns = MARKER_WAIT_NS,
};

/* ---- What the group tells ---- */

void partition_append_held_markers(struct partition *partition)
{
    struct marker_item *item;
    while ((item = first_item(&partition->transactions.markers_held)) != NULL &&
           try_append(partition, item)) {
    }
}

void partition_complete_markers(struct partition *partition, uint64_t high_watermark)
{
    struct marker_item *item;
    while ((item = first_item(&partition->transactions.markers_appended)) != NULL &&
           item->end_offset <= high_watermark) {
        complete(item, item->head.error);
    }
}

void partition_fail_markers(struct partition *partition)
{
    struct marker_item *item;
    while ((item = first_item(&partition->transactions.markers_appended)) != NULL ||
           (item = first_item(&partition->transactions.markers_held)) != NULL) {
        (void)partition_leads(partition, &item->head); /* names the leader */
        complete(item, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * verification_queue.c -- holds a producer's writes until its coordinator has verified their
 * transaction.
 *
 * Each waiting producer has a queue of its own, so it keeps its order and delays no other one.
 * The queue asks the coordinator about its first write.  The others normally find the
 * transaction open afterwards.
 *
 * A transaction may end while the response travels.  A write after its marker would open a
 * transaction that no coordinator knows.  So a marker voids the response, and the queue asks
 * again.
 *
 * Locality: the shard of the partition.
 */
#include "broker/partition/verification_queue.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/partition/partition_state.h"
#include "broker/partition/partition_transactions.h"
#include "broker/partition/txn_verify.h"

struct verification_queue {
    struct list_node node; /* in the partition's list */
    struct partition *partition;
    int64_t producer_id;
    struct list writes;
    struct txn_verify verify;
    bool is_void; /* a marker may have ended the transaction since the verification began */
};

static struct pending_write *first_write(const struct list *writes)
{
    struct list_node *node = list_first(writes);
    return node == NULL ? NULL : container_of(node, struct pending_write, node);
}

static void finish(struct pending_write *write, enum wire_error error)
{
    list_remove(&write->node);
    write->done(write, error);
}

/* A response can start the connection's next request, which then finds no queue. */
static void close_queue(struct verification_queue *queue, enum wire_error error)
{
    txn_verify_cancel(&queue->verify);
    list_remove(&queue->node);
    map_take(&queue->partition->transactions.queue_by_producer_id, (uint64_t)queue->producer_id);
    struct pending_write *write;
    while ((write = first_write(&queue->writes)) != NULL) {
        finish(write, error);
    }
    memory_free(queue);
}

/* Returns true when the write can be answered without the coordinator, with *error. */
static bool is_decided_here(const struct partition *partition, const struct pending_write *write,
                            enum wire_error *error)
{
    if (partition_takes_over(partition)) {
        return false; /* the table still lacks batches and markers of earlier leaders */
    }
    if (partition_gate(partition) != PARTITION_GATE_OPEN) {
        return false; /* the table holds the producers of another cluster */
    }
    struct scatter_item unused;
    *error = partition_leads(partition, &unused);
    if (*error != WIRE_ERROR_NONE) {
        return true;
    }
    switch (producer_standing(partition->producers, write->producer_id, write->producer_epoch)) {
    case PRODUCER_INSIDE:
        return true;
    case PRODUCER_FENCED:
        *error = WIRE_ERROR_INVALID_PRODUCER_EPOCH;
        return true;
    case PRODUCER_OUTSIDE:
        *error = WIRE_ERROR_POLICY_VIOLATION;
        return !producer_has_room(partition->producers);
    }
    unreachable_code();
}

static void verified(struct txn_verify *verify, enum wire_error error);

static void verify_with_coordinator(struct verification_queue *queue, struct pending_write *write)
{
    const struct partition *partition = queue->partition;
    write->is_being_verified = true;
    queue->is_void = false;
    queue->verify = (struct txn_verify){
        .transactional_id = write->transactional_id,
        .producer_id = write->producer_id,
        .producer_epoch = write->producer_epoch,
        .topic = wire_string_from(partition->spec.topic),
        .partition = (int32_t)partition->spec.partition,
        .raft_group_id = partition->spec.raft_group_id,
        .adds = write->adds_partition,
        .done = verified,
    };
    txn_verify_start(partition->shard, &queue->verify);
}

static void verified(struct txn_verify *verify, enum wire_error error)
{
    struct verification_queue *queue = container_of(verify, struct verification_queue, verify);
    if (error == WIRE_ERROR_COORDINATOR_NOT_AVAILABLE ||
        error == WIRE_ERROR_CONCURRENT_TRANSACTIONS) {
        close_queue(queue, error); /* the others would wait as long again */
        return;
    }
    struct pending_write *write = first_write(&queue->writes);
    if (write != NULL && write->is_being_verified && !queue->is_void) {
        finish(write, error);
    }
    while ((write = first_write(&queue->writes)) != NULL) {
        if (!is_decided_here(queue->partition, write, &error)) {
            verify_with_coordinator(queue, write);
            return;
        }
        finish(write, error);
    }
    close_queue(queue, WIRE_ERROR_NONE);
}

void partition_enter_transaction(struct partition *partition, struct pending_write *write)
{
    struct partition_transactions *transactions = &partition->transactions;
    struct verification_queue *queue =
        map_get(&transactions->queue_by_producer_id, (uint64_t)write->producer_id);
    enum wire_error error = WIRE_ERROR_NONE;
    list_node_init(&write->node);
    write->is_being_verified = false;
    if (queue != NULL) {
        list_append(&queue->writes, &write->node);
        return;
    }
    if (is_decided_here(partition, write, &error)) {
        finish(write, error);
        return;
    }
    queue = memory_allocate(sizeof *queue);
    *queue = (struct verification_queue){.partition = partition, .producer_id = write->producer_id};
    list_init(&queue->writes);
    list_append(&queue->writes, &write->node);
    list_append(&transactions->verification_queues, &queue->node);
    map_put(&transactions->queue_by_producer_id, (uint64_t)write->producer_id, queue);
    verify_with_coordinator(queue, write);
}

void partition_void_verifications(struct partition *partition, int64_t producer_id, int32_t epoch)
{
    struct verification_queue *queue =
        map_get(&partition->transactions.queue_by_producer_id, (uint64_t)producer_id);
    if (queue != NULL && queue->verify.producer_epoch <= epoch) {
        queue->is_void = true;
    }
    list_for_each(&partition->held, node)
    {
        struct produce_item *item = container_of(node, struct produce_item, node);
        if (item->batch.producer_id == producer_id && item->batch.producer_epoch <= epoch) {
            item->is_verified = false;
        }
    }
}

void partition_fail_pending_writes(struct partition *partition)
{
    struct list_node *node;
    while ((node = list_first(&partition->transactions.verification_queues)) != NULL) {
        close_queue(container_of(node, struct verification_queue, node),
                    WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    }
}

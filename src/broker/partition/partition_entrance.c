/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_entrance.c -- holds a producer's writes until its coordinator has verified their
 * transaction.
 *
 * Each waiting producer has an entrance of its own, so it keeps its order and delays no other one.
 * The entrance asks the coordinator about its first entrant.  The others normally find the
 * transaction open afterwards.
 *
 * A transaction may end while the answer travels.  A write after its marker would open a
 * transaction that no coordinator knows.  So a marker voids the answer, and the entrance asks
 * again.
 *
 * Locality: the shard of the partition.
 */
#include "broker/partition/partition_entrance.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/partition/partition_state.h"
#include "broker/partition/partition_transactions.h"
#include "broker/partition/txn_verify.h"

struct entrance {
    struct list_node node; /* in the partition's list */
    struct partition *partition;
    int64_t producer_id;
    struct list entrants;
    struct txn_verify verify;
    bool is_void; /* a marker may have ended the transaction since the verification began */
};

static struct partition_entrant *first_entrant(const struct list *entrants)
{
    struct list_node *node = list_first(entrants);
    return node == NULL ? NULL : container_of(node, struct partition_entrant, node);
}

static void answer(struct partition_entrant *entrant, enum wire_error error)
{
    list_remove(&entrant->node);
    entrant->done(entrant, error);
}

/* An answer can start the connection's next request, which then finds no entrance. */
static void close_entrance(struct entrance *entrance, enum wire_error error)
{
    txn_verify_cancel(&entrance->verify);
    list_remove(&entrance->node);
    map_take(&entrance->partition->transactions.entrance_by_id, (uint64_t)entrance->producer_id);
    struct partition_entrant *entrant;
    while ((entrant = first_entrant(&entrance->entrants)) != NULL) {
        answer(entrant, error);
    }
    memory_free(entrance);
}

/* Returns true when the entrant can be answered without the coordinator, with *error. */
static bool is_decided_here(const struct partition *partition,
                            const struct partition_entrant *entrant, enum wire_error *error)
{
    if (partition_takes_over(partition)) {
        return false; /* the table still lacks batches and markers of earlier leaders */
    }
    struct scatter_item unused;
    *error = partition_leads(partition, &unused);
    if (*error != WIRE_ERROR_NONE) {
        return true;
    }
    switch (
        producer_standing(partition->producers, entrant->producer_id, entrant->producer_epoch)) {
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

static void ask_coordinator(struct entrance *entrance, struct partition_entrant *entrant)
{
    const struct partition *partition = entrance->partition;
    entrant->is_asked_for = true;
    entrance->is_void = false;
    entrance->verify = (struct txn_verify){
        .transactional_id = entrant->transactional_id,
        .producer_id = entrant->producer_id,
        .producer_epoch = entrant->producer_epoch,
        .topic = wire_string_from(partition->spec.topic),
        .partition = (int32_t)partition->spec.partition,
        .group_id = partition->spec.group_id,
        .adds = entrant->adds_partition,
        .done = verified,
    };
    txn_verify_start(partition->shard, &entrance->verify);
}

static void verified(struct txn_verify *verify, enum wire_error error)
{
    struct entrance *entrance = container_of(verify, struct entrance, verify);
    if (error == WIRE_ERROR_COORDINATOR_NOT_AVAILABLE ||
        error == WIRE_ERROR_CONCURRENT_TRANSACTIONS) {
        close_entrance(entrance, error); /* the others would wait as long again */
        return;
    }
    struct partition_entrant *entrant = first_entrant(&entrance->entrants);
    if (entrant != NULL && entrant->is_asked_for && !entrance->is_void) {
        answer(entrant, error);
    }
    while ((entrant = first_entrant(&entrance->entrants)) != NULL) {
        if (!is_decided_here(entrance->partition, entrant, &error)) {
            ask_coordinator(entrance, entrant);
            return;
        }
        answer(entrant, error);
    }
    close_entrance(entrance, WIRE_ERROR_NONE);
}

void partition_enter_transaction(struct partition *partition, struct partition_entrant *entrant)
{
    struct partition_transactions *transactions = &partition->transactions;
    struct entrance *entrance =
        map_get(&transactions->entrance_by_id, (uint64_t)entrant->producer_id);
    enum wire_error error = WIRE_ERROR_NONE;
    list_node_init(&entrant->node);
    entrant->is_asked_for = false;
    if (entrance != NULL) {
        list_append(&entrance->entrants, &entrant->node);
        return;
    }
    if (is_decided_here(partition, entrant, &error)) {
        answer(entrant, error);
        return;
    }
    entrance = memory_allocate(sizeof *entrance);
    *entrance = (struct entrance){.partition = partition, .producer_id = entrant->producer_id};
    list_init(&entrance->entrants);
    list_append(&entrance->entrants, &entrant->node);
    list_append(&transactions->entrances, &entrance->node);
    map_put(&transactions->entrance_by_id, (uint64_t)entrant->producer_id, entrance);
    ask_coordinator(entrance, entrant);
}

void partition_void_verifications(struct partition *partition, int64_t producer_id, int32_t epoch)
{
    struct entrance *entrance =
        map_get(&partition->transactions.entrance_by_id, (uint64_t)producer_id);
    if (entrance != NULL && entrance->verify.producer_epoch <= epoch) {
        entrance->is_void = true;
    }
    list_for_each(&partition->room, node)
    {
        struct produce_item *item = container_of(node, struct produce_item, node);
        if (item->batch.producer_id == producer_id && item->batch.producer_epoch <= epoch) {
            item->is_verified = false;
        }
    }
}

void partition_fail_entrants(struct partition *partition)
{
    struct list_node *node;
    while ((node = list_first(&partition->transactions.entrances)) != NULL) {
        close_entrance(container_of(node, struct entrance, node),
                       WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * decide.c -- the state machine of a transactional id: decides each request, and changes the state.
 *
 *     Empty or Complete --add--> Ongoing --end, fence--> Prepare --markers--> Complete
 *     Empty or Complete --init--> Empty
 *
 * No producer gets the highest epoch, so a marker can always raise the epoch once more.  The id
 * then continues with a fresh producer id.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "txn/txn_private.h"

#define EPOCH_GRANTED_MAX (INT16_MAX - 1)

/* ---- Producers ---- */

/* Returns the producer that may write now, or after the markers. */
static struct txn_producer current_producer(const txn_state *state)
{
    return state->next_producer_id >= 0
               ? (struct txn_producer){state->next_producer_id, 0}
               : (struct txn_producer){state->producer_id, state->producer_epoch};
}

static enum wire_error check_producer(const txn_state *state, struct txn_producer producer)
{
    struct txn_producer current = current_producer(state);
    if (producer.id == current.id && producer.epoch == current.epoch &&
        producer.epoch <= EPOCH_GRANTED_MAX) {
        return WIRE_ERROR_NONE;
    }
    return producer.id == current.id || producer.id == state->producer_id
               ? WIRE_ERROR_PRODUCER_FENCED
               : WIRE_ERROR_INVALID_PRODUCER_ID_MAPPING;
}

/* Returns true for the rightful producer that has not learned of the last bump. */
static bool has_missed_bump(const txn_state *state, struct txn_producer producer)
{
    bool has_new_id = state->producer_epoch == 0; /* a bump within an id never gives 0 */
    return producer.epoch >= 0 && producer.epoch == state->last_producer_epoch &&
           producer.id == (has_new_id ? state->previous_producer_id : state->producer_id);
}

static void replace_producer_id(txn_state *state, int64_t producer_id)
{
    state->previous_producer_id = state->producer_id;
    state->producer_id = producer_id;
    state->producer_epoch = 0;
    state->next_producer_id = -1;
    state->next_producer_epoch = -1;
}

static enum wire_error demand_fresh_id(struct txn_request *request)
{
    request->needs_fresh_id = true;
    return WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
}

static enum wire_error grant(const struct txn_entry *entry, struct txn_request *request)
{
    request->granted = current_producer(&entry->state);
    ensure(request->granted.epoch <= EPOCH_GRANTED_MAX);
    return WIRE_ERROR_NONE;
}

/* ---- The end of a transaction ---- */

static void bump_epoch(txn_state *state)
{
    ensure(state->producer_epoch <= EPOCH_GRANTED_MAX);
    state->last_producer_epoch = state->producer_epoch++;
    state->client_transaction_version = TXN_VERSION_BUMPED;
}

void txn_fence(struct txn_table *table, struct txn_entry *entry, bool may_recover)
{
    require(txn_status_of(entry) == TXN_ONGOING);
    bump_epoch(&entry->state);
    if (!may_recover) {
        entry->state.last_producer_epoch = -1;
    }
    txn_entry_change(table, entry, TXN_PREPARE_ABORT);
}

void txn_complete(struct txn_table *table, struct txn_entry *entry)
{
    require(txn_is_ending(entry));
    bool commits = txn_status_of(entry) == TXN_PREPARE_COMMIT;
    if (entry->state.next_producer_id >= 0) {
        replace_producer_id(&entry->state, entry->state.next_producer_id);
    }
    txn_partitions_clear(table, entry);
    txn_entry_change(table, entry, commits ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT);
    table->counts.committed_total += commits;
    table->counts.aborted_total += !commits;
}

/* Responds to an EndTxn whose transaction is decided already. */
static enum wire_error repeat_end(struct txn_table *table, struct txn_entry *entry,
                                  struct txn_request *request)
{
    enum txn_status status = txn_status_of(entry);
    bool has_committed = status == TXN_PREPARE_COMMIT || status == TXN_COMPLETE_COMMIT;
    if (status == TXN_EMPTY || has_committed != (request->kind == TXN_COMMIT)) {
        return WIRE_ERROR_INVALID_TXN_STATE;
    }
    if (current_producer(&entry->state).epoch > EPOCH_GRANTED_MAX) { /* a timeout took the last */
        if (txn_is_ending(entry)) {
            return WIRE_ERROR_CONCURRENT_TRANSACTIONS;
        }
        if (!request->has_fresh_id) {
            return demand_fresh_id(request);
        }
        replace_producer_id(&entry->state, request->fresh_id);
        txn_entry_change(table, entry, status);
    }
    return grant(entry, request);
}

static enum txn_status decision_of(const struct txn_request *request)
{
    return request->kind == TXN_COMMIT ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT;
}

/* librdkafka sends an abort right behind AddPartitionsToTxn, without waiting for the response.  The
 * abort must not pass that request and meet the commit before: INVALID_TXN_STATE would be fatal. */
static bool follows_held_add(const struct txn_entry *entry, const struct txn_request *request)
{
    list_for_each(&entry->held, node)
    {
        if (container_of(node, struct txn_request, held_node)->kind == TXN_ADD) {
            return request->kind == TXN_ABORT && txn_status_of(entry) == TXN_PREPARE_COMMIT;
        }
    }
    return false;
}

static enum wire_error end_in_v1(struct txn_table *table, struct txn_entry *entry,
                                 struct txn_request *request)
{
    enum wire_error error = check_producer(&entry->state, request->producer);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (follows_held_add(entry, request)) {
        return WIRE_ERROR_CONCURRENT_TRANSACTIONS;
    }
    if (txn_status_of(entry) != TXN_ONGOING) {
        return repeat_end(table, entry, request);
    }
    entry->state.client_transaction_version = 0;
    txn_entry_change(table, entry, decision_of(request));
    return grant(entry, request);
}

/* Responds to a commit without an open transaction.  Java's producer has a race in which EndTxn
 * leaves before the transaction's first batch, and INVALID_TXN_STATE would end that producer.
 * After a retriable error it sends its batches first, so only a repeated commit is refused for
 * good. */
static enum wire_error refuse_early_commit(struct txn_entry *entry)
{
    bool is_repeated = entry->has_early_commit;
    entry->has_early_commit = true;
    return is_repeated ? WIRE_ERROR_INVALID_TXN_STATE : WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
}

static enum wire_error end_in_v2(struct txn_table *table, struct txn_entry *entry,
                                 struct txn_request *request)
{
    txn_state *state = &entry->state;
    bool is_open = txn_status_of(entry) == TXN_ONGOING;
    if (has_missed_bump(state, request->producer) && txn_status_of(entry) != TXN_EMPTY) {
        return repeat_end(table, entry, request);
    }
    enum wire_error error = check_producer(state, request->producer);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (txn_is_ending(entry)) {
        return WIRE_ERROR_CONCURRENT_TRANSACTIONS;
    }
    if (!is_open && request->kind == TXN_COMMIT) {
        return refuse_early_commit(entry);
    }
    if (state->producer_epoch == EPOCH_GRANTED_MAX) {
        if (!request->has_fresh_id) {
            return demand_fresh_id(request);
        }
        state->next_producer_id = request->fresh_id;
        state->next_producer_epoch = 0;
    }
    bump_epoch(state);
    txn_entry_change(table, entry, decision_of(request));
    if (!is_open) { /* the new epoch shuts out a first batch that is still on its way */
        state->transaction_start_timestamp_ms = table->time.wall_ms;
        txn_complete(table, entry);
    }
    return grant(entry, request);
}

/* ---- InitProducerId ---- */

static enum wire_error begin_epoch(struct txn_table *table, struct txn_entry *entry,
                                   struct txn_request *request)
{
    entry->state.transaction_timeout_ms = request->timeout_ms;
    entry->state.transaction_start_timestamp_ms = -1;
    txn_entry_change(table, entry, TXN_EMPTY);
    return grant(entry, request);
}

static enum wire_error init_new(struct txn_table *table, struct txn_request *request)
{
    if (table->ids_bytes + txn_entry_bytes(request->transactional_id) > table->limits.bytes_max) {
        return WIRE_ERROR_POLICY_VIOLATION;
    }
    if (!request->has_fresh_id) {
        return demand_fresh_id(request);
    }
    struct txn_entry *entry = txn_entry_find_or_make(table, request->transactional_id);
    /* A producer whose id has expired names its old identity, and may have to repeat that. */
    entry->state = (txn_state){
        .transaction_status = TXN_DEAD,
        .producer_id = request->producer.id,
        .last_producer_epoch = request->producer.epoch,
    };
    replace_producer_id(&entry->state, request->fresh_id);
    return begin_epoch(table, entry, request);
}

/* A new producer names no identity and fences the old one.  A producer that recovers from an error
 * names its own (KIP-360). */
static enum wire_error init_again(struct txn_table *table, struct txn_entry *entry,
                                  struct txn_request *request)
{
    txn_state *state = &entry->state;
    bool recovers = request->producer.id >= 0;
    bool is_bumped = has_missed_bump(state, request->producer);
    if (recovers && !is_bumped && check_producer(state, request->producer) != WIRE_ERROR_NONE) {
        return WIRE_ERROR_PRODUCER_FENCED;
    }
    if (txn_status_of(entry) == TXN_ONGOING) {
        txn_fence(table, entry, recovers);
    }
    if (txn_is_ending(entry)) {
        return WIRE_ERROR_CONCURRENT_TRANSACTIONS;
    }
    int32_t epoch = state->producer_epoch + !is_bumped;
    if (epoch <= EPOCH_GRANTED_MAX) {
        state->producer_epoch = (int16_t)epoch;
    } else if (request->has_fresh_id) {
        replace_producer_id(state, request->fresh_id);
    } else {
        return demand_fresh_id(request);
    }
    state->last_producer_epoch = request->producer.epoch;
    return begin_epoch(table, entry, request);
}

/* ---- Partitions ---- */

/* A partition's name may stay while its topic is made anew. */
static void note_raft_group(struct txn_table *table, struct txn_entry *entry, int64_t raft_group_id)
{
    if (raft_group_id > entry->state.newest_group_id) {
        entry->state.newest_group_id = raft_group_id;
        txn_entry_change(table, entry, TXN_ONGOING);
    }
}

static enum wire_error add(struct txn_table *table, struct txn_entry *entry,
                           const struct txn_request *request)
{
    txn_state *state = &entry->state;
    if (txn_is_ending(entry)) {
        return WIRE_ERROR_CONCURRENT_TRANSACTIONS;
    }
    size_t growth = txn_partitions_growth(state, request);
    if (growth > 0 && (entry->partitions_bytes + growth > TXN_PARTITIONS_BYTES_MAX ||
                       table->partitions_bytes + growth > table->limits.bytes_max)) {
        return WIRE_ERROR_POLICY_VIOLATION;
    }
    bool begins = txn_status_of(entry) != TXN_ONGOING;
    if (begins) {
        state->transaction_start_timestamp_ms = table->time.wall_ms;
        state->client_transaction_version = request->is_transactions_v2 ? TXN_VERSION_BUMPED : 0;
        state->last_producer_epoch = -1; /* requests of that epoch are now late copies */
    }
    if (begins || growth > 0) {
        txn_entry_change(table, entry, TXN_ONGOING);
    }
    for (uint32_t i = 0; i < request->partition_count; i++) {
        const struct txn_partition *partition = &request->partitions[i];
        txn_partitions_add(table, entry, partition->topic, partition->index);
        note_raft_group(table, entry, partition->raft_group_id);
    }
    return WIRE_ERROR_NONE;
}

/* Never waits for markers: a late batch would slip into the next transaction. */
static enum wire_error verify(struct txn_table *table, struct txn_entry *entry,
                              struct txn_request *request)
{
    for (uint32_t i = 0; i < request->partition_count; i++) {
        struct txn_partition *partition = &request->partitions[i];
        partition->is_missing =
            txn_status_of(entry) != TXN_ONGOING ||
            !txn_partitions_have(&entry->state, partition->topic, partition->index);
        if (!partition->is_missing) {
            note_raft_group(table, entry, partition->raft_group_id);
        }
    }
    return WIRE_ERROR_NONE;
}

enum wire_error txn_decide(struct txn_table *table, struct txn_request *request)
{
    struct txn_entry *entry = txn_entry_find(table, request->transactional_id);
    if (request->kind == TXN_DESCRIBE) {
        request->record = entry != NULL ? buf_reference(entry->stored) : NULL;
        return request->record != NULL ? WIRE_ERROR_NONE : WIRE_ERROR_TRANSACTIONAL_ID_NOT_FOUND;
    }
    bool exists = entry != NULL && txn_status_of(entry) != TXN_DEAD;
    if (request->kind == TXN_INIT) {
        return exists ? init_again(table, entry, request) : init_new(table, request);
    }
    if (!exists) {
        return WIRE_ERROR_INVALID_PRODUCER_ID_MAPPING;
    }
    if (request->kind == TXN_COMMIT || request->kind == TXN_ABORT) {
        return request->is_transactions_v2 ? end_in_v2(table, entry, request)
                                           : end_in_v1(table, entry, request);
    }
    enum wire_error error = check_producer(&entry->state, request->producer);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    return request->kind == TXN_ADD ? add(table, entry, request) : verify(table, entry, request);
}

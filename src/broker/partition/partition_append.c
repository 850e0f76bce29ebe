/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_append.c -- appending produced batches, and the produce requests that wait for them.
 *
 * Error codes are promises here.  An error from before the append is definite: the batch is not in
 * the log.  After the append, a loss of leadership or a timeout leaves the outcome open, because
 * another leader may still commit the batch.  Only REQUEST_TIMED_OUT says so.  Clients then treat
 * the batch as possibly written, and the leader recognises an idempotent producer's retry.
 * NOT_LEADER_OR_FOLLOWER would promise too much.
 *
 * Order: when the log is full or a feature must ask first, a batch waits in line, and so do all
 * batches after it.  So the batches of a connection are appended in the order in which they came.
 * Transactional batches pass verification_queue.c before, which keeps the order of each producer.
 *
 * Gaps: clients send several batches ahead.  Suppose that a leader refused the first batch for the
 * moment, and judged the second a moment later.  The second would take the place of the first, or
 * leave a gap in the producer's sequence.  On an error about this gap some clients stop, because
 * they believe that data was lost; others begin a new epoch and send appended batches again.
 * Therefore:
 *
 *   - batches wait in line while the leader is elected but not ready;
 *   - the batches behind a refused one get NOT_LEADER_OR_FOLLOWER (producer/refusals.c), and the
 *     client sends everything again, in order;
 *   - for a while after an election or a start, every gap gets this response;
 *   - a leader asks a majority whether it still leads before it reports a gap: a replaced leader
 *     sees gaps where its successor has appended.
 *
 * Locality: the shard of the group.
 */
#include "broker/partition/partition_state.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/partition/attachment.h"
#include "broker/partition/late_records.h"
#include "broker/partition/partition_records.h"
#include "broker/partition/partition_tier.h"
#include "broker/partition/produce_stages.h"
#include "broker/partition/queue_starts.h"
#include "broker/partition/replica_error.h"
#include "broker/route/leader_table.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"
#include "log/compaction/compaction.h"

/* Time after an election or a start in which a gap is attributed to a refused batch that the client
 * will send again. */
#define GAPS_EXPLAINED_NS 10000000000ull
/* The same for the first leader of a partition.  Here only a batch that is already being sent again
 * can be missing. */
#define FIRST_GAPS_EXPLAINED_NS 500000000ull

static const struct produce_scatter *request_of(const struct produce_item *item)
{
    return container_of(item->head.part->scatter, struct produce_scatter, scatter);
}

/* ---- Lists ---- */

static struct produce_item *first_item(struct list *list)
{
    struct list_node *node = list_first(list);
    return node == NULL ? NULL : container_of(node, struct produce_item, node);
}

static void hold(struct partition *partition, struct produce_item *item)
{
    require(item->holder == NULL && !list_is_linked(&item->node));
    item->holder = partition;
    partition->held_bytes += item->batch.total_bytes;
    list_append(&partition->held, &item->node);
}

static void leave_list(struct produce_item *item)
{
    list_remove(&item->node);
    if (item->holder != NULL) {
        ensure(item->holder->held_bytes >= item->batch.total_bytes);
        item->holder->held_bytes -= item->batch.total_bytes;
        item->holder = NULL;
    }
}

void produce_item_replace_batch(struct produce_item *item, struct buf *batch)
{
    if (item->holder != NULL) {
        item->holder->held_bytes -= item->batch.total_bytes;
        item->holder->held_bytes += batch->length_bytes;
    }
    buf_release(item->recompressed);
    item->recompressed = batch;
    item->data = batch->data;
    (void)wire_batch_read(&item->batch, batch->data, batch->length_bytes);
}

/* ---- Completion ---- */

static bool lacks_memory_for_producer(const struct partition *partition,
                                      const struct wire_batch *batch)
{
    return limit_account_is_full(&partition->shard->producer_memory) &&
           producer_is_new(partition->producers, batch);
}

static void note_refusal(const struct produce_item *item)
{
    struct partition *partition = partition_of_item(&item->head);
    if (partition == NULL || !wire_error_is_retriable(item->head.error)) {
        return;
    }
    /* The later batches of an unknown producer wait also without a note. */
    if (!lacks_memory_for_producer(partition, &item->batch)) {
        producer_refused(partition->producers, &item->batch);
        partition_count_producers(partition);
    }
}

static void complete(struct produce_item *item, enum wire_error error, const char *message)
{
    leave_list(item);
    pending_write_withdraw(&item->pending);
    buf_release(item->recompressed);
    item->recompressed = NULL;
    item->head.error = error;
    item->message = message;
    if (error != WIRE_ERROR_NONE) {
        item->base_offset = -1;
        item->append_time_ms = -1;
        counter_add(&scatter_item_shard(&item->head)->stats.produce_errors, 1);
        note_refusal(item);
    }
    scatter_item_done(&item->head);
}

static void complete_not_leader(const struct partition *partition, struct produce_item *item)
{
    item->head.leader = partition->leadership.leader;
    item->head.term = partition->leadership.term;
    complete(item, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER, NULL);
}

static void complete_appended(const struct partition *partition, struct produce_item *item)
{
    if (item->received_ns != 0) {
        produce_stages_count(partition, item);
    }
    item->log_start_offset = (int64_t)partition_log_start(partition);
    complete(item, WIRE_ERROR_NONE, NULL);
}

/* ---- Checks before the append ---- */

/* The metadata gives the cap, because the group lacks a voter while a replica is being replaced. */
static uint32_t in_sync_min(const struct partition *partition)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    uint32_t configured = partition->rules.insync_replicas_min;
    return cluster_group_find(partition->shard->metadata, partition->spec.raft_group_id, &topic,
                              &number)
               ? cluster_partition_in_sync_min(&topic->partitions[number], configured)
               : configured;
}

/* A majority always flushes before the response.  So min.insync.replicas adds a condition only
 * above the majority: then this many replicas must be in sync when the batch is appended. */
static bool has_insync_replicas(const struct partition *partition)
{
    uint32_t min = partition->rules.insync_replicas_min;
    if (min <= 1) {
        return true;
    }
    uint32_t in_sync =
        leader_table_in_sync(partition->shard->leaders, partition->spec.raft_group_id).count;
    min = in_sync < min ? in_sync_min(partition) : min;
    if (in_sync >= min) {
        return true;
    }
    struct replica_group_view view;
    replica_group_view(partition->group, &view);
    uint32_t voters = 0;
    for (uint32_t i = 0; i < view.member_count; i++) {
        voters += view.members[i].is_voter;
    }
    return min <= voters / 2 + 1;
}

enum wire_error partition_check_replicas(const struct partition *partition, bool needs_all,
                                         const char **message)
{
    if (partition->shard->is_short_of_space) {
        *message = "The leader's disk is nearly full.";
        return WIRE_ERROR_KAFKA_STORAGE_ERROR;
    }
    if (needs_all && !has_insync_replicas(partition)) {
        *message = "Fewer replicas are in sync than min.insync.replicas asks for.";
        return WIRE_ERROR_NOT_ENOUGH_REPLICAS;
    }
    return WIRE_ERROR_NONE;
}

/* A client's request has found the topic in the metadata of some shard of this broker; an
 * appender's batch has not. */
static bool knows_rules(const struct partition *partition)
{
    return partition->shard->metadata_is_loaded &&
           cluster_topic_find_id(partition->shard->metadata, &partition->spec.topic_id) != NULL;
}

static enum wire_error check(const struct partition *partition, struct produce_item *item,
                             const char **message)
{
    enum wire_error error = partition_leads(partition, &item->head);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (request_of(item)->scatter.request == NULL ? !knows_rules(partition)
                                                  : !partition->knows_rules) {
        return WIRE_ERROR_LEADER_NOT_AVAILABLE;
    }
    enum topic_writer writer = request_of(item)->writer;
    error = partition_check_records(partition, item, message);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (request_of(item)->scatter.request != NULL &&
        lacks_memory_for_producer(partition, &item->batch)) {
        *message = "The broker has no memory for another producer until silent ones expire.";
        return WIRE_ERROR_NOT_ENOUGH_REPLICAS;
    }
    bool needs_all =
        request_of(item)->acks == -1 && topic_check_binds(TOPIC_CHECK_REPLICAS, writer);
    return partition_check_replicas(partition, needs_all, message);
}

/* ---- The append ---- */

enum append_outcome {
    APPEND_DONE,     /* appended or refused: the item has left the line */
    APPEND_CHECKING, /* first in line until a majority has confirmed this leader */
    APPEND_LATER,    /* the log, the leader or a feature is not ready: the item stays in place */
};

/* Keeps the list ascending: a duplicate may belong before items that already wait. */
static void insert_by_offset(struct list *list, struct produce_item *item)
{
    require(!list_is_linked(&item->node));
    struct list_node *before = list->head.previous;
    while (before != &list->head &&
           container_of(before, struct produce_item, node)->last_offset > item->last_offset) {
        before = before->previous;
    }
    item->node.previous = before;
    item->node.next = before->next;
    before->next->previous = &item->node;
    before->next = &item->node;
}

/* The flush of a damaged leader is not enough for acks=1.  Its log is about to be replaced, and it
 * may be unable to send the batch to anyone, if a follower lacks the unreadable ones before it. */
static bool is_flush_enough(const struct partition *partition, const struct produce_item *item)
{
    return request_of(item)->acks == 1 &&
           !replica_group_is_damaged(partition->shard->replicas, partition->spec.raft_group_id);
}

/* Answers the item when its batch, which is in the log at item->base_offset, is as safe as acks
 * demands. */
static void wait_until_safe(struct partition *partition, struct produce_item *item)
{
    producer_taken(partition->producers, &item->batch);
    leave_list(item);
    uint64_t last = (uint64_t)item->last_offset;
    uint64_t high_watermark = replica_high_watermark(partition->group);
    bool needs_only_flush = is_flush_enough(partition, item);
    bool is_safe = request_of(item)->acks == 0 || last < high_watermark ||
                   (needs_only_flush && last < partition->saved_offset);
    if (is_safe) {
        complete_appended(partition, item);
    } else {
        insert_by_offset(needs_only_flush ? &partition->saves : &partition->commits, item);
    }
}

static void set_place(struct produce_item *item, int64_t base_offset)
{
    item->base_offset = base_offset;
    item->last_offset = base_offset + item->batch.last_offset_delta;
}

void partition_count_appended(struct partition *partition, const struct wire_batch *batch)
{
    counter_add(&partition->shard->stats.produce_records, (uint64_t)batch->record_count);
    counter_add(&partition->shard->stats.produce_bytes, batch->total_bytes);
    partition->traffic.records_in += (uint64_t)batch->record_count;
    partition->traffic.bytes_in += batch->total_bytes;
}

/* The base timestamp is that of the first record, which may have none. */
static int64_t earliest_time_ms(const struct produce_item *item)
{
    const struct wire_batch *batch = &item->batch;
    if (wire_batch_is_log_append_time(batch)) {
        return batch->max_timestamp;
    }
    return batch->base_timestamp < item->summary.earliest_ms ? batch->base_timestamp
                                                             : item->summary.earliest_ms;
}

/* Proposes the batch to the Raft group. */
static enum append_outcome propose(struct partition *partition, struct produce_item *item)
{
    struct broker_shard *shard = partition->shard;
    struct wire_batch *batch = &item->batch;
    const char *message = NULL;
    enum wire_error error = WIRE_ERROR_NONE;
    if (!attachments_admit(partition, item, &error, &message)) {
        partition->held_message = message;
        return APPEND_LATER;
    }
    if (error != WIRE_ERROR_NONE) {
        complete(item, error, message);
        return APPEND_DONE;
    }
    if (partition->rules.log_append_time &&
        item->append_time_ms < 0) { /* or a feature has stamped */
        item->append_time_ms = data_age_stamp_ms(shard);
        wire_batch_set_append_time(item->data, batch->total_bytes, item->append_time_ms);
        (void)wire_batch_read(batch, item->data, batch->total_bytes);
    }
    uint64_t base_offset = 0;
    enum replica_result result = queue_starts_note(partition, earliest_time_ms(item));
    if (result == REPLICA_OK) {
        result = late_records_note(partition, batch->max_timestamp);
    }
    if (result == REPLICA_OK) {
        result = replica_propose(
            partition->group,
            item->recompressed != NULL ? item->recompressed : request_of(item)->frame, item->data,
            batch->total_bytes, (uint32_t)batch->last_offset_delta + 1, &base_offset);
    }
    switch (result) {
    case REPLICA_OK:
        break;
    case REPLICA_FULL:      /* again when something has been committed */
    case REPLICA_NOT_READY: /* again with the next leadership */
    case REPLICA_BUSY:      /* this broker stops and is handing the leadership over */
        return APPEND_LATER;
    case REPLICA_NOT_LEADER:
        complete_not_leader(partition, item);
        return APPEND_DONE;
    case REPLICA_INVALID_GROUP_ID:
    case REPLICA_ALREADY_RUNNING:
    case REPLICA_NOT_RUNNING:
    case REPLICA_DELETED:
    case REPLICA_SUPERSEDED:
    case REPLICA_FOREIGN:
    case REPLICA_DAMAGED:
    case REPLICA_DISK_FAILED:
    case REPLICA_NO_FILES:
    case REPLICA_BAD_REQUEST:
    case REPLICA_TOO_LARGE:
        complete(item, replica_error(result), replica_result_text(result));
        return APPEND_DONE;
    }
    producer_appended(partition->producers, batch, (int64_t)base_offset);
    set_place(item, (int64_t)base_offset);
    partition_count_appended(partition, batch);
    item->received_ns = request_of(item)->acks != 0 ? request_of(item)->received_ns : 0;
    wait_until_safe(partition, item);
    return APPEND_DONE;
}

/* Returns true when no leader before this one has appended anything.  A client that has sent a
 * first batch to such a leader sends the second one here. */
static bool is_first_leader(const struct partition *partition)
{
    const struct log *log = replica_group_log(partition->group);
    uint64_t term = 0;
    uint64_t end_offset = 0;
    return log_start_offset(log) == 0 &&
           !log_term_end_offset(log, partition->leadership.term - 1, &term, &end_offset);
}

/* Returns true when this leader may have refused batches a moment ago, before it was ready. */
static bool has_just_begun_to_serve(const struct partition *partition)
{
    const struct broker_shard *shard = partition->shard;
    uint64_t begin_ns = partition->leads_since_ns;
    begin_ns = begin_ns > shard->metadata_loaded_ns ? begin_ns : shard->metadata_loaded_ns;
    uint64_t since_ns = io_now_ns(shard->loop) - begin_ns;
    return since_ns < FIRST_GAPS_EXPLAINED_NS ||
           (since_ns < GAPS_EXPLAINED_NS && !is_first_leader(partition));
}

/* ---- Gaps ---- */

static const char does_not_follow[] = "The batch does not follow the producer's last one.";

static void complete_refused(struct produce_item *item, enum wire_error error)
{
    const char *message = does_not_follow;
    if (error == WIRE_ERROR_INVALID_TXN_STATE) {
        message = "The producer has an open transaction here, and the batch is no part of it.";
    } else if (error == WIRE_ERROR_UNKNOWN_PRODUCER_ID) {
        message = "The batch has a sequence number of a transaction that has ended.";
    }
    complete(item, error, message);
}

struct leader_check {
    struct broker_shard *shard;
    uint64_t raft_group_id;
    uint64_t number;
    enum wire_error error;
};

static void lead_judged(void *context, bool is_leader)
{
    struct leader_check *check = context;
    struct partition *partition = partition_find(check->shard, check->raft_group_id);
    struct produce_item *item = partition == NULL ? NULL : first_item(&partition->held);
    bool is_checked = item != NULL && item->leader_check_number == check->number;
    enum wire_error error = check->error;
    memory_free(check);
    if (is_checked && is_leader) {
        complete_refused(item, error);
    } else if (is_checked) {
        complete_not_leader(partition, item);
    }
    if (partition != NULL) {
        partition_append_held(partition);
    }
}

/* Keeps the item first in line until a majority has confirmed this leader. */
static enum append_outcome check_gap(struct partition *partition, struct produce_item *item,
                                     enum wire_error error)
{
    if (item->leader_check_number != 0) {
        return APPEND_CHECKING;
    }
    if (item->holder == NULL) {
        hold(partition, item);
    }
    struct leader_check *check = memory_allocate(sizeof *check);
    *check = (struct leader_check){partition->shard, partition->spec.raft_group_id,
                                   ++partition->leader_checks, error};
    item->leader_check_number = check->number;
    replica_read_barrier(partition->group, lead_judged, check);
    return APPEND_CHECKING;
}

/* Returns true when the client may still send an earlier batch of the item's producer. */
static bool is_early(const struct partition *partition, const struct produce_item *item)
{
    return producer_must_wait(partition->producers, &item->batch) ||
           (has_just_begun_to_serve(partition) &&
            producer_misses_batches(partition->producers, &item->batch));
}

/* In transactions v2 each transaction has a new epoch, and so begins with sequence 0. */
static bool lacks_begin_of_transaction(const struct partition *partition,
                                       const struct produce_item *item)
{
    return request_of(item)->adds_partitions && wire_batch_is_transactional(&item->batch) &&
           producer_misses_batches(partition->producers, &item->batch);
}

/* A delay topic sends one batch in each epoch, so a refused sequence means that the log has this
 * batch, as it was before DeleteRecords cancelled some of its records. */
static bool is_shortened_repeat(const struct produce_item *item, enum wire_error refusal)
{
    return refusal == WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER &&
           request_of(item)->writer == TOPIC_WRITER_DELAY;
}

/* Appends the item's batch if that is possible now. */
static enum append_outcome try_append(struct partition *partition, struct produce_item *item)
{
    int64_t known_offset = -1;
    const char *message = NULL;
    partition->held_message = NULL;
    if (partition_takes_over(partition) || partition_gate(partition) != PARTITION_GATE_OPEN) {
        return APPEND_LATER;
    }
    enum wire_error error = check(partition, item, &message);
    if (error != WIRE_ERROR_NONE) {
        complete(item, error, message);
        return APPEND_DONE;
    }
    if (partition->rules.compacts ||
        log_compacted_offset(replica_group_log(partition->group)) > 0) {
        producer_assume_fillers(partition->producers);
    }
    if (is_early(partition, item)) {
        complete_not_leader(partition, item);
        return APPEND_DONE;
    }
    if (lacks_begin_of_transaction(partition, item)) {
        return check_gap(partition, item, WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    }
    item->append_time_ms = -1;
    switch (producer_check(partition->producers, &item->batch, &known_offset, &item->append_time_ms,
                           &error)) {
    case PRODUCER_REFUSED:
        if (is_shortened_repeat(item, error)) { /* waits for the commit of the whole log */
            item->last_offset = (int64_t)log_next_offset(replica_group_log(partition->group)) - 1;
            wait_until_safe(partition, item);
            return APPEND_DONE;
        }
        if (error == WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER ||
            error == WIRE_ERROR_INVALID_TXN_STATE) {
            return check_gap(partition, item, error);
        }
        if (error ==
            WIRE_ERROR_UNKNOWN_PRODUCER_ID) { /* Java's client repeats it without a start */
            item->log_start_offset = (int64_t)partition_log_start(partition);
        }
        complete_refused(item, error);
        return APPEND_DONE;
    case PRODUCER_DUPLICATE:
        set_place(item, known_offset);
        wait_until_safe(partition, item);
        return APPEND_DONE;
    case PRODUCER_APPEND:
        if (wire_batch_is_transactional(&item->batch) && !item->is_verified) {
            /* The batch gets a new verification when the client sends it again. */
            complete(item, WIRE_ERROR_NOT_ENOUGH_REPLICAS, "A marker has overtaken the batch.");
            return APPEND_DONE;
        }
        return propose(partition, item);
    }
    unreachable_code();
}

static void append_or_hold(struct partition *partition, struct produce_item *item)
{
    if (list_is_empty(&partition->held) && try_append(partition, item) != APPEND_LATER) {
        return;
    }
    if (partition->held_bytes > partition->held_bytes_max) {
        complete(item, WIRE_ERROR_NOT_ENOUGH_REPLICAS,
                 "Too many writes already wait for the replicas.");
    } else {
        hold(partition, item);
    }
}

/* ---- Transactions ---- */

static const char *verification_message(enum wire_error error)
{
    static const struct {
        enum wire_error error;
        const char *message;
    } rows[] = {
        {WIRE_ERROR_TRANSACTION_ABORTABLE,
         "The partition is in no open transaction of the producer."},
        {WIRE_ERROR_INVALID_PRODUCER_EPOCH,
         "The transaction has ended, or a newer producer has its transactional id."},
        {WIRE_ERROR_CONCURRENT_TRANSACTIONS,
         "The producer's previous transaction is still ending."},
        {WIRE_ERROR_COORDINATOR_NOT_AVAILABLE, "The transaction's coordinator did not answer."},
        {WIRE_ERROR_POLICY_VIOLATION, "The partition holds too many open or aborted transactions. "
                                      "Aborted ones go with their records."},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].error == error) {
            return rows[i].message;
        }
    }
    return NULL;
}

static void verified(struct pending_write *pending, enum wire_error error)
{
    struct produce_item *item = container_of(pending, struct produce_item, pending);
    struct partition *partition = partition_of_item(&item->head);
    if (error == WIRE_ERROR_NONE) {
        item->is_verified = true;
        append_or_hold(partition, item);
    } else if (error == WIRE_ERROR_NOT_LEADER_OR_FOLLOWER) {
        complete_not_leader(partition, item);
    } else {
        complete(item, error, verification_message(error));
    }
}

static void enter_transaction(struct partition *partition, struct produce_item *item)
{
    const struct wire_batch *batch = &item->batch;
    item->pending = (struct pending_write){
        .transactional_id = request_of(item)->transactional_id,
        .producer_id = batch->producer_id,
        .producer_epoch = batch->producer_epoch,
        .adds_partition = request_of(item)->adds_partitions,
        .done = verified,
    };
    partition_enter_transaction(partition, &item->pending);
}

/* ---- An item ---- */

static void append(struct scatter_item *head)
{
    struct produce_item *item = container_of(head, struct produce_item, head);
    struct partition *partition = partition_of_item(head);
    list_node_init(&item->node);
    list_node_init(&item->pending.node);
    if (partition == NULL) {
        complete(item, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER, NULL);
        return;
    }
    producer_arrived(partition->producers, &item->batch);
    if (item->feature != NULL) {
        (void)partition_attach(partition, item->feature);
    }
    attachments_call(partition, arrived, item);
    const char *message = NULL;
    enum wire_error error = partition_read_records(partition, item, &message);
    if (error == WIRE_ERROR_NOT_LEADER_OR_FOLLOWER) {
        complete_not_leader(partition, item);
    } else if (error != WIRE_ERROR_NONE) {
        complete(item, error, message);
    } else if (wire_batch_is_transactional(&item->batch)) {
        enter_transaction(partition, item);
    } else {
        append_or_hold(partition, item);
    }
}

static void expire(struct scatter_item *head)
{
    struct produce_item *item = container_of(head, struct produce_item, head);
    if (item->holder != NULL) {
        complete(item, WIRE_ERROR_NOT_ENOUGH_REPLICAS,
                 item->holder->held_message != NULL ? item->holder->held_message
                                                    : "The replicas did not catch up in time.");
    } else if (list_is_linked(&item->pending.node)) {
        verified(&item->pending, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    } else {
        complete(item, WIRE_ERROR_REQUEST_TIMED_OUT,
                 "The batch was not committed in time, but may still be committed later.");
    }
}

const struct scatter_type produce_scatter_type = {
    .perform_item = append,
    .expire_item = expire,
    .refuses_duplicates = true, /* their order is unknown, so none is appended */
    .part_bytes = sizeof(struct produce_part),
};

/* ---- A feature's own batches ---- */

uint64_t partition_propose_own(struct partition *partition, struct buf *batch)
{
    struct wire_batch head;
    bool is_batch = wire_batch_read(&head, batch->data, batch->length_bytes);
    ensure(is_batch);
    uint32_t count = (uint32_t)head.last_offset_delta + 1;
    uint64_t base_offset = 0;
    if (partition->state != PARTITION_RUNNING ||
        replica_propose(partition->group, batch, batch->data, batch->length_bytes, count,
                        &base_offset) != REPLICA_OK) {
        return 0;
    }
    if (wire_batch_is_transactional(&head)) {
        producer_appended(partition->producers, &head, (int64_t)base_offset);
    }
    return base_offset + count;
}

/* ---- What the group tells ---- */

static void complete_below(struct partition *partition, struct list *list, uint64_t end_offset)
{
    /* A response can start the connection's next request, which may change the list: start over
     * each time. */
    struct produce_item *item;
    while ((item = first_item(list)) != NULL && (uint64_t)item->last_offset < end_offset) {
        complete_appended(partition, item);
    }
}

void partition_complete_committed(struct partition *partition, uint64_t high_watermark)
{
    partition_complete_markers(partition, high_watermark);
    complete_below(partition, &partition->commits, high_watermark);
    complete_below(partition, &partition->saves, high_watermark);
    partition_append_held(partition);
}

void partition_append_held(struct partition *partition)
{
    attachments_call(partition, advance);
    partition_append_held_markers(partition);
    struct produce_item *item;
    while ((item = first_item(&partition->held)) != NULL &&
           try_append(partition, item) == APPEND_DONE) {
    }
}

void partition_complete_saved(struct partition *partition)
{
    complete_below(partition, &partition->saves, partition->saved_offset);
}

void partition_fail_produces(struct partition *partition)
{
    static const char fate_is_open[] = "Leadership was lost while the batch was being committed.";
    struct produce_item *item;
    while ((item = first_item(&partition->commits)) != NULL) {
        complete(item, WIRE_ERROR_REQUEST_TIMED_OUT, fate_is_open);
    }
    while ((item = first_item(&partition->saves)) != NULL) {
        complete(item, WIRE_ERROR_REQUEST_TIMED_OUT, fate_is_open);
    }
    while ((item = first_item(&partition->held)) != NULL) {
        complete_not_leader(partition, item);
    }
    partition_fail_pending_writes(partition);
    partition_fail_markers(partition);
    attachments_call(partition, fail_requests);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_coordinator.c -- see txn_coordinator.h.
 *
 * The coordinator epoch is the Raft term.  After a loss of leadership requests get NOT_COORDINATOR
 * although their records may still be committed; clients repeat them at the next coordinator.
 */
#include "broker/coordinator/txn_coordinator.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/connection/request.h"
#include "broker/coordinator/coordinator.h"
#include "broker/coordinator/state_machine.h"
#include "broker/coordinator/txn_markers.h"
#include "broker/route/coordinator_kind.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"

#include <inttypes.h>

#define AGE_LEAD_CHECK_MS 500 /* only with fault_injection */

struct txn_coordinator {
    struct coordinator *runtime;
    struct broker_shard *shard;
    struct txn_table *table;
    struct txn_markers markers;
    int32_t epoch;
    int64_t age_lead_ms;         /* the shard's at the last tick */
    int64_t age_check_ms;        /* time of the next comparison */
    struct txn_counts published; /* this table's part of the shard's counters */
};

/* ---- The table's host ---- */

static uint64_t propose(void *owner, struct buf *batch, uint32_t record_count)
{
    (void)record_count;
    return coordinator_propose(((struct txn_coordinator *)owner)->runtime, batch);
}

static void write_markers(void *owner, struct wire_string id, const txn_state *state)
{
    struct txn_coordinator *coordinator = owner;
    txn_markers_write(&coordinator->markers, id, state, coordinator->epoch);
}

static void markers_written(struct txn_markers *markers, struct wire_string id)
{
    struct coordinator *runtime = container_of(markers, struct txn_coordinator, markers)->runtime;
    txn_table_markers_written(coordinator_enter(runtime), id);
    coordinator_leave(runtime);
}

static void log_timeout(void *owner, struct wire_string id, const txn_state *state)
{
    struct broker_shard *shard = ((struct txn_coordinator *)owner)->shard;
    counter_add(&shard->stats.txn.timed_out, 1);
    if (coordinator_may_log(shard, "timeout", id)) {
        trace_info("aborting a transaction at its timeout of %" PRId32 " ms: transactional id %.*s",
                   state->transaction_timeout_ms, id.length, id.data);
    }
}

/* ---- The state machine ---- */

static struct txn_table *table_of(void *state)
{
    return ((struct txn_coordinator *)state)->table;
}

static void *enter(void *state, int64_t now_ms, int64_t wall_ms)
{
    struct txn_coordinator *coordinator = state;
    txn_table_set_time(
        coordinator->table,
        (struct txn_time){.now_ms = now_ms,
                          .wall_ms = wall_ms,
                          .deletion_ms = data_age_deletion_time_ms(coordinator->shard)});
    return coordinator->table;
}

static int64_t leave(void *state)
{
    struct txn_coordinator *coordinator = state;
    struct txn_stats *stats = &coordinator->shard->stats.txn;
    struct txn_counts now = txn_table_counts(coordinator->table);
    struct txn_counts before = coordinator->published;
    coordinator->published = now;
    counter_add(&stats->ids, now.ids - before.ids);
    counter_add(&stats->open, now.open - before.open);
    counter_add(&stats->ending, now.ending - before.ending);
    counter_add(&stats->committed, now.committed_total - before.committed_total);
    counter_add(&stats->aborted, now.aborted_total - before.aborted_total);
    int64_t due_ms = txn_table_due_ms(coordinator->table);
    bool checks_age = coordinator->shard->config->fault_injection && now.ids > 0;
    return checks_age && coordinator->age_check_ms < due_ms ? coordinator->age_check_ms : due_ms;
}

static void apply(void *state, const uint8_t *batch, size_t length)
{
    txn_table_apply(table_of(state), batch, length);
}

static void committed(void *state, uint64_t high_watermark)
{
    txn_table_committed(table_of(state), high_watermark);
}

static void lead(void *state, uint64_t term)
{
    ((struct txn_coordinator *)state)->epoch = (int32_t)term;
    txn_table_lead(table_of(state));
}

static void follow(void *state)
{
    txn_markers_cancel(&((struct txn_coordinator *)state)->markers);
    txn_table_follow(table_of(state));
}

static void tick(void *state)
{
    struct txn_coordinator *coordinator = state;
    coordinator->age_check_ms =
        (int64_t)(io_now_ns(coordinator->shard->loop) / 1000000) + AGE_LEAD_CHECK_MS;
    if (coordinator->age_lead_ms != coordinator->shard->age_lead_ms &&
        data_age_deletion_time_ms(coordinator->shard) != 0) {
        coordinator->age_lead_ms = coordinator->shard->age_lead_ms;
        txn_table_expire_soon(coordinator->table);
    }
    txn_table_tick(coordinator->table);
}

static struct buf *snapshot(void *state)
{
    return txn_table_snapshot_write(table_of(state));
}

static bool restore(void *state, const uint8_t *content, size_t length)
{
    return txn_table_snapshot_restore(table_of(state), content, length);
}

static void reset(void *state)
{
    txn_table_reset(table_of(state));
}

static void *create(struct coordinator *runtime, struct broker_shard *shard)
{
    struct txn_coordinator *coordinator = memory_allocate_zeroed(sizeof *coordinator);
    const struct txn_host host = {propose, write_markers, log_timeout, coordinator};
    const struct txn_limits limits = {
        .timeout_max_ms = (int32_t)shard->config->transaction_max_timeout_ms,
        .id_expiration_ms = shard->config->transactional_id_expiration_ms,
        .bytes_max = (size_t)shard->config->transaction_state_bytes_max,
    };
    coordinator->runtime = runtime;
    coordinator->shard = shard;
    coordinator->table = txn_table_new(&host, &limits);
    txn_markers_init(&coordinator->markers, shard, markers_written);
    return coordinator;
}

static void destroy(void *state)
{
    txn_table_free(table_of(state));
    memory_free(state);
}

const struct state_machine txn_machine = {
    .create = create,
    .destroy = destroy,
    .enter = enter,
    .leave = leave,
    .apply = apply,
    .committed = committed,
    .lead = lead,
    .follow = follow,
    .tick = tick,
    .snapshot = snapshot,
    .restore = restore,
    .reset = reset,
    .has_optional_snapshot = true,
};

/* ---- Requests ---- */

static void submit_with_fresh_id(struct producer_id_wait *wait, int64_t producer_id)
{
    struct txn_item *txn = container_of(wait, struct txn_item, id_wait);
    if (producer_id < 0) {
        coordinator_item_done(&txn->call.item, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    txn->request.has_fresh_id = true;
    txn->request.fresh_id = producer_id;
    coordinator_item_perform(&txn->call.item.head);
}

static void note_refusal(struct broker_shard *shard, struct wire_string id)
{
    counter_add(&shard->stats.txn.refused, 1);
    if (coordinator_may_log(shard, "limit", wire_string_from(""))) {
        trace_warn(
            "a transaction coordinator has reached its limit of memory: use fewer ids and "
            "partitions, or raise transaction_state_bytes_max; refused transactional id %.*s",
            id.length, id.data);
    }
}

/* An addition may have waited while its topic was deleted, and with it the marker of the
 * transaction before.  Replicas that have not heard of the deletion would join the two
 * transactions. */
static bool adds_deleted_partition(const struct broker_shard *shard,
                                   const struct txn_request *request)
{
    for (uint32_t i = 0; request->kind == TXN_ADD && i < request->partition_count; i++) {
        uint64_t raft_group_id = (uint64_t)request->partitions[i].raft_group_id;
        if (raft_group_id != 0 && cluster_group_is_deleted(shard->metadata, raft_group_id)) {
            return true;
        }
    }
    return false;
}

static void decided(struct txn_request *request)
{
    struct txn_item *txn = container_of(request, struct txn_item, request);
    struct broker_shard *shard = scatter_item_shard(&txn->call.item.head);
    if (request->error == WIRE_ERROR_POLICY_VIOLATION) {
        note_refusal(shard, request->transactional_id);
    }
    if (request->error == WIRE_ERROR_NONE && adds_deleted_partition(shard, request)) {
        request->error = WIRE_ERROR_CONCURRENT_TRANSACTIONS; /* the retry meets the deletion */
    }
    if (request->needs_fresh_id && !request->has_fresh_id) {
        txn->id_wait.done = submit_with_fresh_id;
        producer_ids_take(shard, &txn->id_wait);
    } else if (request->needs_confirmation) {
        coordinator_item_done_if_confirmed(&txn->call.item, request->error);
    } else {
        coordinator_item_done(&txn->call.item, request->error);
    }
}

static void submit(struct coordinator_item *item, void *table)
{
    struct txn_request *request = &container_of(item, struct txn_item, call.item)->request;
    if (coordinator_is_loading(coordinator_of_item(item))) {
        coordinator_item_done(item, WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
        return;
    }
    request->done = decided;
    txn_table_submit(table, request);
}

const struct coordinator_operation txn_operation = {
    .scatter = COORDINATOR_SCATTER, .topic = INTERNAL_TOPIC_TRANSACTIONS, .perform = submit};

void txn_item_send(struct txn_item *item, void (*respond)(struct coordinator_call *call))
{
    struct wire_string id = item->request.transactional_id;
    if (item->call.item.head.error == WIRE_ERROR_NONE && id.length <= 0) {
        item->call.item.head.error = WIRE_ERROR_INVALID_REQUEST;
    }
    coordinator_call_send(&item->call, &txn_operation, id, respond);
}

int16_t txn_error_code(const struct request *request, enum wire_error error,
                       int16_t fenced_min_version)
{
    bool is_too_new = error == WIRE_ERROR_PRODUCER_FENCED && request->version < fenced_min_version;
    return (int16_t)(is_too_new ? WIRE_ERROR_INVALID_PRODUCER_EPOCH : error);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_markers.c -- see txn_markers.h.
 */
#include "broker/coordinator/txn_markers.h"

#include "base/memory.h"
#include "base/time_units.h"
#include "base/trace.h"
#include "broker/route/coordinator_kind.h"
#include "broker/route/leader_call.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/tell_transactions.h"

#include <inttypes.h>

#define OVERDUE_NS (30 * NS_PER_SECOND)

struct marker_call {
    struct leader_call call;
    struct ending *ending;
    const txn_topic *topic;
    int32_t partition;
    enum wire_error error; /* the newest response */
};

/* A transaction whose markers are under way. */
struct ending {
    struct list_node node;
    struct txn_markers *markers;
    struct wire_string id;
    const txn_state *state;
    int32_t coordinator_epoch;
    int64_t serial;
    struct io_timer empty; /* ends a transaction without partitions */
    size_t unwritten;
    size_t count;
    struct marker_call calls[];
};

static void finish_ending(struct ending *ending)
{
    list_remove(&ending->node);
    ending->markers->written(ending->markers, ending->id);
    memory_free(ending);
}

static void finish_empty(struct io_timer *timer)
{
    finish_ending(container_of(timer, struct ending, empty));
}

static void finish_marker(struct marker_call *marker)
{
    leader_call_end(&marker->call);
    if (--marker->ending->unwritten == 0) {
        finish_ending(marker->ending);
    }
}

static void warn_if_overdue(const struct marker_call *marker)
{
    struct broker_shard *shard = marker->call.shard;
    struct wire_string topic = marker->topic->topic;
    struct wire_string id = marker->ending->id;
    if (io_now_ns(shard->loop) - marker->call.started_ns >= OVERDUE_NS &&
        coordinator_may_log(shard, "overdue", wire_string_from(""))) {
        trace_warn(
            "a transaction cannot end, because partition %.*s-%" PRId32
            " takes no marker (%s): check its replicas and their disks; transactional id %.*s",
            topic.length, topic.data, marker->partition, wire_error_text(marker->error), id.length,
            id.data);
    }
}

static bool route_to_partition(struct leader_call *call)
{
    struct marker_call *marker = container_of(call, struct marker_call, call);
    uint64_t newest_group_id = (uint64_t)marker->ending->state->newest_group_id;
    warn_if_overdue(marker);
    if (cluster_next_group_id(call->shard->metadata) <= newest_group_id) {
        call->raft_group_id =
            0; /* this metadata may lack the topic, or show an earlier one of its name */
        return true;
    }
    enum wire_error error = WIRE_ERROR_NONE;
    const struct cluster_topic *topic =
        topic_place_by_name(call->shard, marker->topic->topic, &error);
    call->raft_group_id = topic != NULL ? topic_place_group(topic, marker->partition) : 0;
    if (call->raft_group_id == 0 || call->raft_group_id > newest_group_id) {
        finish_marker(marker); /* the transaction's records were deleted with their topic */
        return false;
    }
    return true;
}

static void write_marker(const struct leader_call *call, struct tell_transactions_request *message)
{
    const struct ending *ending = container_of(call, struct marker_call, call)->ending;
    const txn_state *state = ending->state;
    counter_add(&call->shard->stats.txn.marker_retries, call->attempts > 1);
    message->markers[message->markers_count++] = (struct tell_transactions_request_marker){
        .call_id = call->id,
        .raft_group_id = (int64_t)call->raft_group_id,
        .producer_id = state->producer_id,
        .producer_epoch = state->producer_epoch,
        .commits = state->transaction_status == TXN_PREPARE_COMMIT,
        .coordinator_epoch = ending->coordinator_epoch,
        .transaction_version = (int8_t)state->client_transaction_version,
        .serial = ending->serial,
    };
}

/* A fenced coordinator goes on as well, until Raft tells it of its successor. */
static void marker_responded(struct leader_call *call, enum wire_error error)
{
    struct marker_call *marker = container_of(call, struct marker_call, call);
    marker->error = error;
    if (error == WIRE_ERROR_NONE || error == WIRE_ERROR_INVALID_PRODUCER_EPOCH) {
        finish_marker(marker);
    }
}

void txn_markers_write(struct txn_markers *markers, struct wire_string id, const txn_state *state,
                       int32_t coordinator_epoch)
{
    static const struct leader_call_type type = {
        .route = route_to_partition, .write = write_marker, .responded = marker_responded};
    size_t count = 0;
    for (int32_t i = 0; i < state->transaction_partitions_count; i++) {
        count += (size_t)state->transaction_partitions[i].partition_ids_count;
    }
    struct ending *ending = memory_allocate(sizeof *ending + count * sizeof ending->calls[0]);
    *ending = (struct ending){.markers = markers,
                              .id = id,
                              .state = state,
                              .coordinator_epoch = coordinator_epoch,
                              .serial = ++markers->serial,
                              .unwritten = count};
    list_append(&markers->endings, &ending->node);
    io_timer_init(&ending->empty, finish_empty);
    if (count == 0) {
        io_timer_start(markers->shard->loop, &ending->empty, 0);
    }
    for (int32_t i = 0; i < state->transaction_partitions_count; i++) {
        const txn_topic *topic = &state->transaction_partitions[i];
        for (int32_t j = 0; j < topic->partition_ids_count; j++) {
            struct marker_call *marker = &ending->calls[ending->count++];
            *marker = (struct marker_call){.ending = ending,
                                           .topic = topic,
                                           .partition = topic->partition_ids[j],
                                           .error = WIRE_ERROR_LEADER_NOT_AVAILABLE};
            leader_call_start(markers->shard, &marker->call, &type);
        }
    }
}

void txn_markers_cancel(struct txn_markers *markers)
{
    list_for_each(&markers->endings, node)
    {
        struct ending *ending = container_of(node, struct ending, node);
        for (size_t i = 0; i < ending->count; i++) {
            leader_call_end(&ending->calls[i].call);
        }
        io_timer_stop(markers->shard->loop, &ending->empty);
        memory_free(ending);
    }
    list_init(&markers->endings);
}

void txn_markers_init(struct txn_markers *markers, struct broker_shard *shard,
                      void (*written)(struct txn_markers *markers, struct wire_string id))
{
    *markers = (struct txn_markers){.shard = shard, .written = written};
    list_init(&markers->endings);
}

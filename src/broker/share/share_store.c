/* SPDX-License-Identifier: Apache-2.0
 *
 * share_store.c -- loads, writes and deletes the state of a share-partition, by calls to the leader
 * of its partition of __share_group_state (share/table.h).
 *
 * All states of a group lie in one such partition.  So the acknowledgements of a turn share one
 * Raft entry, however many partitions they name.
 *
 * Locality: the shard of the partition.
 */
#include "base/trace.h"
#include "broker/partition/partition.h"
#include "broker/remote/topic_creation.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"
#include "cluster/internal_topic.h"

#define LINGER_MS 2
#define LINGER_PERCENT 75

static struct share_partition *share_of(const struct leader_call *call)
{
    return container_of(call, struct share_partition, store.call.call);
}

/* ---- The way to the coordinator ---- */

static void topic_created(struct broker_shard *shard)
{
    shard->shares->is_creating_topic = false;
    shard->shares->pending_count--;
}

static bool route(struct leader_call *call)
{
    struct broker_shard *shard = call->shard;
    call->raft_group_id = internal_topic_raft_group(shard->metadata, INTERNAL_TOPIC_SHARES,
                                                    share_of(call)->group->id);
    if (call->raft_group_id == 0 && !shard->shares->is_creating_topic) {
        shard->shares->is_creating_topic = true;
        shard->shares->pending_count++;
        topic_creation_start_internal(shard, internal_topics[INTERNAL_TOPIC_SHARES].name.data,
                                      topic_created);
    }
    return true;
}

static void send_store(const struct leader_call *call, uint32_t broker_id)
{
    const struct share_store *store = &share_of(call)->store;
    const struct tell_shares_request message = {
        .kind = SHARE_MESSAGE_STORE,
        .action = (int8_t)store->action,
        .call_id = call->id,
        .raft_group_id = (int64_t)call->raft_group_id,
        .key = {store->record->data, store->key_bytes},
        .value = {store->record->data + store->key_bytes,
                  (int32_t)store->record->length_bytes - store->key_bytes},
    };
    share_message_send(call->shard, broker_id, &message);
}

/* ---- Group commit ---- */

static uint32_t count_waits(const struct share_partition *share)
{
    uint32_t count = 0;
    list_for_each(&share->saves, node)
    {
        count++;
    }
    return count;
}

/* Quick workers come back right after their responses.  A write that began at once would miss them
 * all, and each would wait for two. */
static void expect_waits(struct share_partition *share)
{
    share->store.expected_waits = count_waits(share) * LINGER_PERCENT / 100;
    share->store.linger_end_ms = (int64_t)(io_now_ns(share->shard->loop) / NS_PER_MS) + LINGER_MS;
}

int64_t share_store_write_changes(struct share_partition *share)
{
    const struct share_store *store = &share->store;
    if (share->window.version == share->window.saved_version || store->record != NULL) {
        return INT64_MAX;
    }
    if (share->window.now_ms < store->linger_end_ms && count_waits(share) < store->expected_waits) {
        return store->linger_end_ms;
    }
    share_store_start(share, SHARE_STORE_WRITE);
    return INT64_MAX;
}

/* ---- Its answer ---- */

/* Returns false for an unreadable state, which no coordinator sends. */
static bool load(struct share_partition *share, struct wire_bytes value)
{
    struct arena arena;
    share_state state;
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    bool is_valid = share_state_decode(&state, value, &arena);
    if (is_valid && state.start_offset >= 0) {
        share_partition_refresh(share);
        if (!share_state_restore(&state,
                                 &share->window)) { /* the window then begins at the start */
            trace_error("the stored progress of a queue does not fit its checkpoint, so all jobs "
                        "from offset %lld are delivered again; share group %.*s",
                        (long long)state.start_offset, share->group->id.length,
                        share->group->id.data);
        }
        share_window_truncate(&share->window, share->lead.high_watermark);
        share->state_epoch = state.state_epoch;
        share->created_ms = state.create_timestamp;
        share->phase = SHARE_READY;
    } else if (is_valid) {
        share->phase = SHARE_ABSENT;
    }
    arena_free(&arena);
    return is_valid;
}

static void refuse_for_space(struct share_partition *share)
{
    struct broker_shard *shard = share->shard;
    uint64_t missed = 0;
    if (share->is_wanted &&
        line_limit_allows(&shard->shares->lines, io_now_ns(shard->loop), &missed)) {
        trace_warn("a share coordinator has reached its limit of memory: delete share groups, or "
                   "raise share_state_bytes_max; refused share group %.*s",
                   share->group->id.length, share->group->id.data);
    }
    share_orders_end(share, WIRE_ERROR_POLICY_VIOLATION, true);
    share_partition_drop(share, WIRE_ERROR_POLICY_VIOLATION);
}

static void answered(struct share_call *call, const struct tell_shares_request *answer)
{
    struct share_partition *share = share_of(&call->call);
    enum share_store_action action = share->store.action;
    if (answer->error_code == WIRE_ERROR_FENCED_LEADER_EPOCH ||
        answer->error_code == WIRE_ERROR_FENCED_STATE_EPOCH) {
        share_partition_drop(share, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    } else if (answer->error_code == WIRE_ERROR_POLICY_VIOLATION) {
        refuse_for_space(share);
    } else if (answer->error_code != WIRE_ERROR_NONE) {
        /* the coordinator moves: the call is repeated */
    } else if (action == SHARE_STORE_DELETE) {
        share_holds_remove(share);
        share_orders_end(share, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER, true);
        share_partition_drop(share, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    } else if (action == SHARE_STORE_WRITE || load(share, answer->value)) {
        if (action == SHARE_STORE_WRITE) {
            share->window.saved_version = share->store.version;
            expect_waits(share);
        }
        share_store_cancel(share);
        share_partition_mark_due(share);
    }
}

/* ---- The store ---- */

static struct buf *encode(struct share_partition *share, int32_t *key_bytes)
{
    const struct partition_spec *spec = partition_spec_of(share->partition);
    const share_key key = {share->group->id, spec->topic_id, (int32_t)spec->partition};
    const share_state state = {.state_epoch = share->state_epoch,
                               .leader_epoch = (int32_t)share->lead.term,
                               .start_offset = -1,
                               .delivery_complete_count = -1,
                               .create_timestamp = share->created_ms,
                               .write_timestamp = io_wall_ms(share->shard->loop),
                               .raft_group_id = (int64_t)share->raft_group_id,
                               .sequence = ++share->shard->shares->sequence};
    struct wire_writer writer;
    wire_writer_init(&writer, 256 + 40 * (size_t)share->window.ranges.count);
    share_key_encode(&key, &writer);
    *key_bytes = (int32_t)wire_writer_length(&writer);
    if (share->phase == SHARE_READY) {
        share_state_encode_change(state, &share->window, &writer);
    } else {
        share_state_encode(&state, &writer);
    }
    return wire_writer_take(&writer);
}

void share_store_start(struct share_partition *share, enum share_store_action action)
{
    static const struct leader_call_type type = {
        .route = route, .send = send_store, .responded = share_call_responded};
    struct share_store *store = &share->store;
    share_store_cancel(share);
    if (action == SHARE_STORE_DELETE) {
        share->phase = SHARE_DELETING;
        dead_letters_cancel(share);
    }
    store->action = action;
    store->version = share->window.version;
    store->record = encode(share, &store->key_bytes);
    store->call.answered = answered;
    counter_add(&share->shard->stats.share.state_writes, 1);
    leader_call_start(share->shard, &store->call.call, &type);
}

void share_store_cancel(struct share_partition *share)
{
    if (share->store.record != NULL) {
        leader_call_end(&share->store.call.call);
        buf_release(share->store.record);
        share->store.record = NULL;
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_round.c -- see backup_round.h.
 */
#include "broker/backup/backup_round.h"

#include "base/memory.h"
#include "broker/backup/backup_message.h"
#include "broker/controller/controller.h"
#include "broker/route/leader_call.h"
#include "broker/state/broker_shard.h"
#include "txn/txn.h"

#define CALLS_MAX 2048
#define UPLOADS_MAX 32
#define RENEWAL_NS (2000 * NS_PER_MS)
#define SILENCE_NS (60000 * NS_PER_MS)

struct entry_call {
    struct leader_call call;
    struct list_node node;
    struct backup_round *round;
    struct backup_entry *entry;
    uint64_t deadline_ns;
};

static void proceed(struct backup_round *round);

static void tell_brokers(struct broker_shard *shard, int64_t cut_id)
{
    size_t position = 0;
    const struct cluster_broker *broker;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        backup_message_send(shard, broker->id,
                            &(struct tell_backup_request){.kind = BACKUP_RENEW, .cut_id = cut_id});
    }
}

/* ---- Calls ---- */

static void end_call(struct entry_call *call)
{
    leader_call_end(&call->call);
    list_remove(&call->node);
    call->round->call_count--;
    memory_free(call);
}

/* Transactions wait for the steps between pin and upload, which therefore give up early. */
static bool is_in_cut(const struct backup_round *round)
{
    enum backup_kind step = backup_plan_progress(round->plan).step;
    return step != BACKUP_PIN && step != BACKUP_UPLOAD;
}

static bool route(struct leader_call *leader_call)
{
    struct entry_call *call = container_of(leader_call, struct entry_call, call);
    struct backup_round *round = call->round;
    struct backup_progress progress = backup_plan_progress(round->plan);
    uint64_t raft_group_id = (uint64_t)backup_plan_call(round->plan, call->entry).raft_group_id;
    leader_call->raft_group_id = raft_group_id;
    if (io_now_ns(round->shard->loop) >= call->deadline_ns) {
        backup_plan_spoil(round->plan, call->entry, wire_string_from("no leader answers"));
        round->has_timed_out = !is_in_cut(round);
    } else if (!cluster_group_is_deleted(round->shard->metadata, raft_group_id) &&
               (progress.obstacle == NULL || progress.step == BACKUP_RELEASE)) {
        return true;
    }
    end_call(call);
    proceed(round);
    return false;
}

static void send_call(const struct leader_call *leader_call, uint32_t broker_id)
{
    const struct entry_call *call = container_of(leader_call, struct entry_call, call);
    struct tell_backup_request body = backup_plan_call(call->round->plan, call->entry);
    body.call_id = leader_call->id;
    backup_message_send(leader_call->shard, broker_id, &body);
}

static void ignore_response(struct leader_call *call, enum wire_error error)
{
    (void)call;
    (void)error;
}

static const struct leader_call_type call_type = {
    .route = route, .send = send_call, .responded = ignore_response};

static void start_call(struct backup_round *round, struct backup_entry *entry)
{
    struct entry_call *call = memory_allocate(sizeof *call);
    uint64_t patience_ns = is_in_cut(round) ? TXN_CUT_MS * NS_PER_MS : SILENCE_NS;
    *call = (struct entry_call){
        .round = round, .entry = entry, .deadline_ns = io_now_ns(round->shard->loop) + patience_ns};
    list_append(&round->calls, &call->node);
    round->call_count++;
    leader_call_start(round->shard, &call->call, &call_type);
}

void backup_round_take_answer(struct broker_shard *shard, const struct tell_backup_request *answer)
{
    struct leader_call *leader_call = leader_calls_pause(shard, answer->call_id);
    if (leader_call == NULL || leader_call->type != &call_type) {
        return;
    }
    struct entry_call *call = container_of(leader_call, struct entry_call, call);
    struct backup_round *round = call->round;
    if (answer->error_code == BACKUP_NOT_YET) {
        if (backup_plan_progress(round->plan).step == BACKUP_UPLOAD) { /* may take any time */
            call->deadline_ns = io_now_ns(shard->loop) + SILENCE_NS;
        }
        return;
    }
    round->has_timed_out |= answer->error_code == BACKUP_ARCHIVE_DOWN;
    if (!backup_plan_take_answer(round->plan, call->entry, answer)) {
        start_call(round, call->entry);
    }
    end_call(call);
    proceed(round);
}

/* ---- Steps ---- */

/* Other brokers may use a topic that this one has committed, but not applied yet. */
static void check_metadata(struct backup_round *round)
{
    struct replica_group_view view;
    if (backup_plan_progress(round->plan).step == BACKUP_RELEASE &&
        (!controller_view(round->shard, &view) || view.applied_index < view.commit_index)) {
        backup_plan_spoil(round->plan, NULL, wire_string_from("the metadata is changing"));
    }
}

static void proceed(struct backup_round *round)
{
    do {
        bool uploads = backup_plan_progress(round->plan).step == BACKUP_UPLOAD;
        struct backup_entry *entry;
        while (round->call_count < (uploads ? UPLOADS_MAX : CALLS_MAX) &&
               (entry = backup_plan_next(round->plan)) != NULL) {
            start_call(round, entry);
        }
        if (round->call_count > 0) {
            return;
        }
        check_metadata(round);
    } while (backup_plan_advance(round->plan));
    backup_round_cancel(round);
    round->done(round);
}

static void renew(struct io_timer *timer)
{
    struct backup_round *round = container_of(timer, struct backup_round, renewal);
    io_timer_start(round->shard->loop, timer, io_now_ns(round->shard->loop) + RENEWAL_NS);
    tell_brokers(round->shard, round->cut_id);
    proceed(round);
}

void backup_round_start(struct backup_round *round)
{
    struct io_loop *loop = round->shard->loop;
    list_init(&round->calls);
    round->is_running = true;
    round->has_timed_out = false;
    io_timer_init(&round->renewal, renew);
    io_timer_start(loop, &round->renewal, 0);
    backup_plan_begin_round(round->plan, round->shard->metadata, round->cut_id, io_wall_ms(loop));
}

void backup_round_cancel(struct backup_round *round)
{
    if (!round->is_running) {
        return;
    }
    round->is_running = false;
    list_for_each(&round->calls, node)
    {
        end_call(container_of(node, struct entry_call, node));
    }
    io_timer_stop(round->shard->loop, &round->renewal);
    tell_brokers(round->shard, round->cut_id + 1);
}

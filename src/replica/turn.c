/* SPDX-License-Identifier: Apache-2.0
 *
 * turn.c -- the manager's part of a turn, at its end:
 * 1. Due groups are ticked.
 * 2. Committed and durable entries are applied, and appliers get their reports.
 * 3. The effects of all dirty groups are collected.  Their writes go to the log stream in one
 * submit, and their messages to each peer in one frame.
 * 4. Groups to be opened and closed go to the worker thread.
 *
 * Applying comes before collecting, so that proposals of the appliers leave in the same turn.
 */
#include "replica/turn.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/task.h"
#include "replica/back_pressure.h"
#include "replica/manager.h"

/* A collected group may be dirty again, because a send that was carried out at once asks for the
 * next one. */
#define COLLECT_ROUNDS_PER_TURN 4
#define APPLY_GROUPS_PER_TURN 4096

/* ---- Ticks ---- */

static void tick_due_groups(struct replica_manager *manager)
{
    uint64_t now_ticks = replica_now_ticks(manager);
    if (now_ticks <= manager->due.now_ticks) {
        return;
    }
    struct list ready;
    list_init(&ready);
    replica_due_advance(&manager->due, now_ticks, &ready);
    struct list_node *node;
    while ((node = list_take_first(&ready)) != NULL) {
        struct replica_group *group = container_of(node, struct replica_group, due_node);
        replica_group_tick(group, now_ticks);
        replica_transfers_tick(group, now_ticks);
    }
}

static void tick_timer_fired(struct io_timer *timer)
{
    (void)timer; /* the timer only makes a turn happen; the hook looks for due work */
}

static void arm_tick_timer(struct replica_manager *manager)
{
    uint64_t next = replica_due_next(&manager->due);
    uint64_t beat = replica_heartbeats_due_ticks(manager);
    next = beat < next ? beat : next;
    if (next == REPLICA_DUE_NEVER) {
        io_timer_stop(manager->loop, &manager->tick_timer);
        return;
    }
    ensure(next > manager->due.now_ticks);
    uint64_t deadline_ns = next * REPLICA_TICK_NS;
    if (!io_timer_is_running(&manager->tick_timer) ||
        manager->tick_timer.deadline_ns != deadline_ns) {
        io_timer_start(manager->loop, &manager->tick_timer, deadline_ns);
    }
}

/* ---- Collecting ---- */

static void saved(void *owner, uint64_t write_id, int result)
{
    struct replica_group *group = owner;
    require(result <= 0 && group->holds > 0);
    if (result < 0) {
        replica_group_fail(group, REPLICA_DISK_FAILED, "a write or sync failed");
        replica_manager_disk_failed(group->manager, result);
    } else if (group->state == GROUP_RUNNING && write_id != 0) {
        if (write_id >= group->submitted_term_write_id) {
            group->saved_term = group->submitted_term;
        }
        commit_checkpoint_note_progress(group);
        raft_saved(group->raft, write_id, replica_now_ticks(group->manager));
        replica_group_touched(group);
    }
    replica_group_unhold(group);
}

static void add_write(struct replica_group *group, const struct raft_write *write)
{
    require(group->state == GROUP_RUNNING && !group->is_write_queued);
    struct replica_manager *manager = group->manager;
    array_reserve(manager->writes, manager->write_capacity, manager->write_count + 1);
    manager->writes[manager->write_count++] =
        (struct log_write){.log = group->log,
                           .write_id = write->id,
                           .hard_state_changed = write->hard_state_changed,
                           .term = write->term,
                           .vote = write->vote,
                           .owner = group};
    if (write->hard_state_changed) {
        group->submitted_term = write->term;
        group->submitted_term_write_id = write->id;
    }
    group->is_write_queued = true;
    replica_group_hold(group);
}

static void submit_writes(struct replica_manager *manager)
{
    if (manager->write_count == 0) {
        return;
    }
    for (uint32_t i = 0; i < manager->write_count; i++) {
        ((struct replica_group *)manager->writes[i].owner)->is_write_queued = false;
    }
    log_stream_submit(manager->stream, manager->writes, manager->write_count, saved);
    manager->write_count = 0;
}

static void take_effects(struct replica_group *group, const struct raft_effects *effects)
{
    require(group->state == GROUP_RUNNING);
    for (uint32_t i = 0; i < effects->message_count; i++) {
        struct raft_message message = effects->messages[i];
        if (message.kind == RAFT_MESSAGE_HEARTBEAT) {
            replica_group_mark_heartbeat(group, &message);
        }
        replica_peer_send_message(group, &message);
    }
    struct replica_manager *manager = group->manager;
    array_reserve(manager->sends, manager->send_capacity, effects->send_count);
    for (uint32_t i = 0; i < effects->send_count; i++) {
        manager->sends[i] = effects->sends[i];
    }
    array_reserve(manager->snapshots, manager->snapshot_capacity, effects->snapshot_count);
    for (uint32_t i = 0; i < effects->snapshot_count; i++) {
        manager->snapshots[i] = effects->snapshots[i];
    }
    replica_barriers_decided(group, effects->barriers, effects->barrier_count, true);
    replica_barriers_decided(group, effects->barriers_failed, effects->barrier_failed_count, false);
    if (effects->commit_changed) {
        log_set_commit(group->log, raft_commit_index(group->raft));
        commit_checkpoint_note_progress(group);
    }
}

static void collect_group(struct replica_group *group)
{
    require(group->state == GROUP_RUNNING);
    struct raft_effects effects;
    bool has_effects = raft_collect(group->raft, &effects);
    if (effects.write.id != 0 || log_is_dirty(group->log)) {
        add_write(group, &effects.write);
    }
    replica_group_check_joined(group);
    replica_group_note_change(group);
    send_window_recount(group);
    if (!has_effects) {
        return;
    }
    uint32_t send_count = effects.send_count;
    uint32_t snapshot_count = effects.snapshot_count;
    take_effects(group, &effects);
    raft_release(group->raft, &effects);
    for (uint32_t i = 0; i < send_count && group->state == GROUP_RUNNING; i++) {
        replica_send_append(group, &group->manager->sends[i]);
    }
    for (uint32_t i = 0; i < snapshot_count && group->state == GROUP_RUNNING; i++) {
        replica_transfer_start(group, group->manager->snapshots[i]);
    }
}

static void collect_groups(struct replica_manager *manager)
{
    for (uint32_t i = 0; i < COLLECT_ROUNDS_PER_TURN && !list_is_empty(&manager->dirty); i++) {
        struct list round;
        list_init(&round);
        struct list_node *node;
        while ((node = list_take_first(&manager->dirty)) != NULL) {
            list_append(&round, node);
        }
        while ((node = list_take_first(&round)) != NULL) {
            struct replica_group *group = container_of(node, struct replica_group, dirty_node);
            collect_group(group);
            if (group->state == GROUP_RUNNING) {
                /* A group that is still dirty goes into the next round. */
                replica_group_touched(group);
            }
        }
        submit_writes(manager);
    }
}

/* ---- The rest ---- */

static void retire_groups(struct replica_manager *manager)
{
    struct list_node *node;
    while ((node = list_take_first(&manager->retiring)) != NULL) {
        replica_group_retire(container_of(node, struct replica_group, apply_node));
    }
}

static void apply_groups(struct replica_manager *manager)
{
    struct list_node *node;
    for (uint32_t i = 0; i < APPLY_GROUPS_PER_TURN; i++) {
        if ((node = list_take_first(&manager->applying)) == NULL) {
            return;
        }
        replica_apply_run(container_of(node, struct replica_group, apply_node));
    }
}

static void submit_tombstones(struct replica_manager *manager)
{
    if (!replica_tombstones_submit(&manager->tombstones)) {
        return;
    }
    ensure(list_is_empty(&manager->tombstones_writing)); /* only one flush runs at a time */
    struct list_node *node;
    while ((node = list_take_first(&manager->tombstones_waiting)) != NULL) {
        list_append(&manager->tombstones_writing, node);
    }
}

static bool has_more(const struct replica_manager *manager)
{
    return !list_is_empty(&manager->dirty) || !list_is_empty(&manager->applying) ||
           !list_is_empty(&manager->responses) || !list_is_empty(&manager->retiring) ||
           !list_is_empty(&manager->decided_barriers);
}

static void run(struct io_turn_hook *hook)
{
    struct replica_manager *manager = container_of(hook, struct replica_manager, hook);
    require(!manager->is_in_hook);
    task_begin("raft_groups");
    uint64_t begin_ns = io_clock_ns(manager->loop);
    manager->is_in_hook = true;
    tick_due_groups(manager);
    replica_heartbeats_look(manager);
    apply_groups(manager);
    retire_groups(manager);
    replica_installs_run(manager);
    replica_responses_give(manager);
    replica_barriers_respond(manager);
    collect_groups(manager);
    replica_sends_retry(manager);
    replica_heartbeats_send(manager);
    replica_peers_flush(manager);
    back_pressure_end_turn(manager);
    submit_tombstones(manager);
    if (!list_is_empty(&manager->opens_waiting)) {
        log_stream_prepare_wal(manager->stream); /* for the first votes of these groups */
    }
    replica_open_close_submit(manager);
    arm_tick_timer(manager);
    ensure(manager->write_count == 0 && !manager->is_in_apply);
    manager->is_in_hook = false;
    manager->hook_ns = io_now_ns(manager->loop);
    if (has_more(manager)) {
        io_loop_again(manager->loop);
    }
    uint64_t turn_us = (io_clock_ns(manager->loop) - begin_ns) / 1000;
    if (turn_us > counter_read(&manager->stats.turn_us_max)) {
        counter_set(&manager->stats.turn_us_max, turn_us);
    }
    replica_manager_stop_progress(manager); /* last, because the owner may free the manager in it */
}

void replica_manager_wake(struct replica_manager *manager)
{
    /* A hook that is still to run in this turn needs no wake-up, and a running hook looks for more
     * work at its end. */
    if (!manager->is_in_hook && manager->hook_ns == io_now_ns(manager->loop)) {
        io_loop_again(manager->loop);
    }
}

void replica_turn_begin(struct replica_manager *manager)
{
    replica_due_init(&manager->due, replica_now_ticks(manager));
    manager->silence_due_ticks = REPLICA_DUE_NEVER;
    io_timer_init(&manager->tick_timer, tick_timer_fired);
    io_timer_init(&manager->learner_timer, tick_timer_fired);
    manager->hook.run = run;
    list_node_init(&manager->hook.node);
    manager->hook_ns = io_now_ns(manager->loop);
    io_turn_hook_add(manager->loop, &manager->hook);
    io_loop_again(manager->loop);
}

void replica_turn_end(struct replica_manager *manager)
{
    require(!manager->is_in_hook);
    io_timer_stop(manager->loop, &manager->tick_timer);
    io_timer_stop(manager->loop, &manager->learner_timer);
    io_turn_hook_remove(manager->loop, &manager->hook);
}

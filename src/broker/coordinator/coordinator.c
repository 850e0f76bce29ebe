/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinator.c -- see coordinator.h.
 */
#include "broker/coordinator/coordinator.h"

#include "base/assert.h"
#include "base/task.h"
#include "broker/coordinator/state_machine.h"
#include "broker/partition/partition_state.h"
#include "broker/route/coordinator_kind.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"

struct coordinator {
    struct broker_shard *shard;
    struct partition *partition;
    enum internal_topic_id topic_id;
    const struct state_machine *machine;
    void *state;
    bool leads;
    bool is_elected;
    struct list writes;  /* proposed, ascending */
    struct list refused; /* not proposed; the timer fails them, outside the machine's own call */
    struct io_timer timer;
    int64_t timer_ms; /* monotonic; INT64_MAX: the timer is stopped */
};

/* ---- Time ---- */

static int64_t now_ms(const struct coordinator *coordinator)
{
    return (int64_t)(io_now_ns(coordinator->shard->loop) / NS_PER_MS);
}

static void set_timer(struct coordinator *coordinator, int64_t due_ms)
{
    if (due_ms == INT64_MAX) {
        io_timer_stop(coordinator->shard->loop, &coordinator->timer);
    } else if (due_ms != coordinator->timer_ms) {
        io_timer_start(coordinator->shard->loop, &coordinator->timer, (uint64_t)due_ms * NS_PER_MS);
    }
    coordinator->timer_ms = due_ms;
}

void *coordinator_enter(struct coordinator *coordinator)
{
    return coordinator->machine->enter(coordinator->state, now_ms(coordinator),
                                       data_age_stamp_ms(coordinator->shard));
}

/* Returns the state, set to the time of this turn. */
static void *enter(struct coordinator *coordinator)
{
    (void)coordinator_enter(coordinator);
    return coordinator->state;
}

static int64_t tick_ms(struct coordinator *coordinator)
{
    int64_t due_ms = coordinator->machine->leave(coordinator->state);
    return coordinator->leads ? due_ms : INT64_MAX;
}

void coordinator_leave(struct coordinator *coordinator)
{
    int64_t due_ms = tick_ms(coordinator);
    set_timer(coordinator, list_is_empty(&coordinator->refused) ? due_ms : 0);
}

/* ---- Writes ---- */

uint64_t coordinator_propose(struct coordinator *coordinator, struct buf *batch)
{
    return partition_propose_own(coordinator->partition, batch);
}

void coordinator_write(struct coordinator *coordinator, struct buf *batch,
                       struct coordinator_write *write)
{
    write->end_offset = coordinator_propose(coordinator, batch);
    buf_release(batch);
    if (write->end_offset != 0) {
        list_append(&coordinator->writes, &write->node);
    } else {
        list_append(&coordinator->refused, &write->node);
        set_timer(coordinator, 0);
    }
}

/* Ends the writes of a list up to an offset, also those that the ends add. */
static void end_writes(struct list *writes, uint64_t end_offset, enum wire_error error)
{
    struct list_node *node;
    while ((node = list_first(writes)) != NULL) {
        struct coordinator_write *write = container_of(node, struct coordinator_write, node);
        if (write->end_offset > end_offset) {
            break;
        }
        list_remove(node);
        write->done(write, error);
    }
}

static void timer_fired(struct io_timer *timer)
{
    task_begin("coordinator");
    struct coordinator *coordinator = container_of(timer, struct coordinator, timer);
    coordinator->timer_ms = INT64_MAX;
    (void)enter(coordinator);
    end_writes(&coordinator->refused, UINT64_MAX, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    if (tick_ms(coordinator) <= now_ms(coordinator)) {
        coordinator->machine->tick(enter(coordinator));
    }
    coordinator_leave(coordinator);
}

/* ---- From the partition ---- */

static struct coordinator *coordinator_of(const struct partition *partition)
{
    return partition_attached(partition, &coordinator_feature);
}

static void apply(struct partition *partition, const struct wire_batch *batch)
{
    struct coordinator *coordinator = coordinator_of(partition);
    coordinator->machine->apply(enter(coordinator), batch->data, batch->total_bytes);
    coordinator_leave(coordinator);
}

static void committed(struct partition *partition, uint64_t high_watermark)
{
    struct coordinator *coordinator = coordinator_of(partition);
    void *state = enter(coordinator);
    end_writes(&coordinator->writes, high_watermark, WIRE_ERROR_NONE);
    if (coordinator->machine->committed != NULL) {
        coordinator->machine->committed(state, high_watermark);
    }
    coordinator_leave(coordinator);
}

static void stop_leading(struct coordinator *coordinator)
{
    if (!coordinator->leads) {
        return;
    }
    void *state = enter(coordinator);
    while (!list_is_empty(&coordinator->writes) || !list_is_empty(&coordinator->refused)) {
        end_writes(&coordinator->writes, UINT64_MAX, WIRE_ERROR_NOT_COORDINATOR);
        end_writes(&coordinator->refused, UINT64_MAX, WIRE_ERROR_NOT_COORDINATOR);
    }
    coordinator->leads = false;
    coordinator->machine->follow(state);
    coordinator_leave(coordinator);
}

static void leadership_changed(struct partition *partition, bool has_lost)
{
    const struct applier_leadership *leadership = &partition->leadership;
    struct coordinator *coordinator = coordinator_of(partition);
    coordinator->is_elected =
        !leadership->is_leader && leadership->leader == coordinator->shard->broker_id;
    if (has_lost) {
        stop_leading(coordinator);
    }
    if (leadership->is_leader && !coordinator->leads) {
        coordinator->leads = true;
        coordinator->machine->lead(enter(coordinator), leadership->term);
        coordinator_leave(coordinator);
    }
}

static struct buf *snapshot_write(struct partition *partition)
{
    struct coordinator *coordinator = coordinator_of(partition);
    struct buf *content = coordinator->machine->snapshot(enter(coordinator));
    coordinator_leave(coordinator);
    return content;
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    struct coordinator *coordinator = coordinator_of(partition);
    bool is_valid =
        coordinator->machine->restore(enter(coordinator), cursor->position, wire_remaining(cursor));
    coordinator_leave(coordinator);
    return is_valid;
}

static void reset(struct partition *partition)
{
    struct coordinator *coordinator = coordinator_of(partition);
    stop_leading(coordinator);
    coordinator->machine->reset(enter(coordinator));
    coordinator_leave(coordinator);
}

static void detach(struct partition *partition)
{
    struct coordinator *coordinator = coordinator_of(partition);
    ensure(!coordinator->leads && coordinator->timer_ms == INT64_MAX);
    ensure(list_is_empty(&coordinator->writes) && list_is_empty(&coordinator->refused));
    coordinator->machine->destroy(coordinator->state);
}

static bool is_wanted(const struct partition *partition)
{
    return partition->is_internal;
}

static void attach(struct partition *partition)
{
    const struct internal_topic *topic =
        internal_topic_of(wire_string_from(partition->spec.topic), &partition->spec.topic_id);
    const struct coordinator_kind *kind = &coordinator_kinds[topic->id];
    struct coordinator *coordinator = coordinator_of(partition);
    *coordinator = (struct coordinator){
        .shard = partition->shard,
        .partition = partition,
        .topic_id = topic->id,
        .machine = state_machines[topic->id],
        .timer_ms = INT64_MAX,
    };
    list_init(&coordinator->writes);
    list_init(&coordinator->refused);
    io_timer_init(&coordinator->timer, timer_fired);
    coordinator->state = coordinator->machine->create(coordinator, partition->shard);
    partition->needs_snapshot_tail = !coordinator->machine->has_optional_snapshot;
    partition->applier.is_essential = kind->is_essential;
}

const struct partition_feature coordinator_feature = {
    .name = "coordinator",
    .state_bytes = sizeof(struct coordinator),
    .is_wanted = is_wanted,
    .snapshot_mark = PARTITION_SNAPSHOT_TAIL,
    .attach = attach,
    .detach = detach,
    .apply = apply,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .committed = committed,
    .leadership_changed = leadership_changed,
};

/* ---- For requests ---- */

static struct coordinator *coordinator_in(const struct partition *partition,
                                          enum internal_topic_id id)
{
    struct coordinator *coordinator = partition != NULL && partition->state == PARTITION_RUNNING
                                          ? coordinator_of(partition)
                                          : NULL;
    return coordinator != NULL && coordinator->topic_id == id ? coordinator : NULL;
}

struct coordinator *coordinator_find(struct broker_shard *shard, enum internal_topic_id id,
                                     uint64_t raft_group_id)
{
    return coordinator_in(partition_find(shard, raft_group_id), id);
}

struct coordinator *coordinator_next(struct broker_shard *shard, enum internal_topic_id id,
                                     size_t *position, bool *is_loading)
{
    const struct partition *partition;
    while ((partition = map_next(&shard->partitions, position)) != NULL) {
        struct coordinator *coordinator = coordinator_in(partition, id);
        if (coordinator != NULL && coordinator->leads) {
            return coordinator;
        }
        *is_loading = *is_loading || (coordinator != NULL && coordinator->is_elected);
    }
    return NULL;
}

bool coordinator_leads(const struct coordinator *coordinator)
{
    return coordinator->leads;
}

bool coordinator_is_loading(const struct coordinator *coordinator)
{
    return coordinator->is_elected;
}

void coordinator_confirm(struct coordinator *coordinator,
                         void (*done)(void *context, bool is_confirmed), void *context)
{
    if (coordinator != NULL && coordinator->leads) {
        partition_read_barrier(coordinator->partition, done, context);
    } else {
        done(context, false);
    }
}

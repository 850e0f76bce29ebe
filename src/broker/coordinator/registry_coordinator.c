/* SPDX-License-Identifier: Apache-2.0
 *
 * registry_coordinator.c -- see registry_coordinator.h.
 *
 * Writes wait in a queue, and each is judged when the one before is applied.  So the leader keeps
 * no uncommitted state.  Reads pass the queue.
 */
#include "broker/coordinator/registry_coordinator.h"

#include "base/memory.h"
#include "broker/connection/request.h"
#include "broker/coordinator/coordinator.h"
#include "broker/coordinator/state_machine.h"
#include "registry/table.h"

struct registry_coordinator {
    struct coordinator *runtime;
    struct registry_table *table;
    struct list waiting;
    struct registry_item *writing; /* NULL: none */
    struct coordinator_write write;
    bool is_proposed; /* write is under way */
    bool purges;
    int64_t wall_ms;
};

static const struct call_registry_request *request_of(const struct registry_item *item)
{
    return item->call.body;
}

static void end_writing(struct registry_coordinator *coordinator, enum wire_error error)
{
    struct registry_item *item = coordinator->writing;
    coordinator->writing = NULL;
    coordinator_item_done(&item->call.item, error);
}

static void written(struct coordinator_write *write, enum wire_error error)
{
    struct registry_coordinator *coordinator =
        container_of(write, struct registry_coordinator, write);
    coordinator->is_proposed = false;
    if (error != WIRE_ERROR_NONE) {
        bool may_have_happened = write->end_offset != 0 || coordinator->purges;
        end_writing(coordinator, may_have_happened ? WIRE_ERROR_REQUEST_TIMED_OUT : error);
    } else if (!coordinator->purges) {
        end_writing(coordinator, WIRE_ERROR_NONE);
    }
}

static void propose(struct registry_coordinator *coordinator, struct buf *batch)
{
    coordinator->is_proposed = true;
    coordinator_write(coordinator->runtime, batch, &coordinator->write);
}

static void serve(struct registry_coordinator *coordinator, struct registry_item *item)
{
    struct registry_outcome outcome = registry_serve(
        coordinator->table, request_of(item), item->call.request->version, coordinator->wall_ms);
    item->response = outcome.response;
    if (outcome.batch == NULL) {
        coordinator_item_done_if_confirmed(&item->call.item, WIRE_ERROR_NONE);
        return;
    }
    coordinator->writing = item;
    coordinator->purges = outcome.purges;
    propose(coordinator, outcome.batch);
}

static void perform(struct coordinator_item *head, void *state)
{
    struct registry_coordinator *coordinator = state;
    struct registry_item *item = container_of(head, struct registry_item, call.item);
    if (!coordinator_leads(coordinator->runtime)) {
        coordinator_item_done(head, WIRE_ERROR_NOT_COORDINATOR);
    } else if (registry_action_writes(request_of(item)->action)) {
        list_append(&coordinator->waiting, &item->node);
    } else {
        serve(coordinator, item);
    }
}

const struct coordinator_operation registry_operation = {
    .scatter = COORDINATOR_SCATTER, .topic = INTERNAL_TOPIC_SCHEMAS, .perform = perform};

/* ---- The state machine ---- */

static void *enter(void *state, int64_t now_ms, int64_t wall_ms)
{
    (void)now_ms;
    ((struct registry_coordinator *)state)->wall_ms = wall_ms;
    return state;
}

static int64_t leave(void *state)
{
    const struct registry_coordinator *coordinator = state;
    bool has_work = coordinator->writing != NULL || !list_is_empty(&coordinator->waiting);
    return has_work && !coordinator->is_proposed ? 0 : INT64_MAX;
}

static void tick(void *state)
{
    struct registry_coordinator *coordinator = state;
    if (coordinator->writing == NULL) {
        serve(coordinator,
              container_of(list_take_first(&coordinator->waiting), struct registry_item, node));
        return;
    }
    struct buf *batch = registry_purge(
        coordinator->table, request_of(coordinator->writing)->subject, coordinator->wall_ms);
    if (batch != NULL) {
        propose(coordinator, batch);
    } else {
        end_writing(coordinator, WIRE_ERROR_NONE);
    }
}

static void lead(void *state, uint64_t term)
{
    (void)state;
    (void)term;
}

static void follow(void *state)
{
    struct registry_coordinator *coordinator = state;
    if (coordinator->writing != NULL) { /* between two batches of a hard deletion */
        end_writing(coordinator, WIRE_ERROR_REQUEST_TIMED_OUT);
    }
    struct list_node *node;
    while ((node = list_take_first(&coordinator->waiting)) != NULL) {
        coordinator_item_done(&container_of(node, struct registry_item, node)->call.item,
                              WIRE_ERROR_NOT_COORDINATOR);
    }
}

static struct registry_table *table_of(void *state)
{
    return ((struct registry_coordinator *)state)->table;
}

static void apply(void *state, const uint8_t *batch, size_t length)
{
    registry_table_apply(table_of(state), batch, length);
}

static struct buf *snapshot(void *state)
{
    return registry_snapshot_write(table_of(state));
}

static bool restore(void *state, const uint8_t *content, size_t length)
{
    return registry_snapshot_restore(table_of(state), content, length);
}

static void reset(void *state)
{
    registry_table_clear(table_of(state));
}

static void *create(struct coordinator *runtime, struct broker_shard *shard)
{
    (void)shard;
    struct registry_coordinator *coordinator = memory_allocate(sizeof *coordinator);
    *coordinator =
        (struct registry_coordinator){.runtime = runtime,
                                      .table = registry_table_new(REGISTRY_TABLE_BYTES_MAX),
                                      .write.done = written};
    list_init(&coordinator->waiting);
    return coordinator;
}

static void destroy(void *state)
{
    registry_table_free(table_of(state));
    memory_free(state);
}

const struct state_machine registry_machine = {
    .create = create,
    .destroy = destroy,
    .enter = enter,
    .leave = leave,
    .apply = apply,
    .lead = lead,
    .follow = follow,
    .tick = tick,
    .snapshot = snapshot,
    .restore = restore,
    .reset = reset,
};

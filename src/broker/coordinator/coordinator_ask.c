/* SPDX-License-Identifier: Apache-2.0
 *
 * coordinator_ask.c -- sends asks to coordinators and returns them.
 *
 * Locality: as the header says.
 */
#include "broker/coordinator/coordinator_ask.h"

#include "base/assert.h"
#include "broker/coordinator/coordinator.h"
#include "broker/state/broker_shard.h"

void coordinator_ask_init(struct coordinator_ask *ask, struct broker_shard *home, void *context,
                          void (*perform)(struct coordinator_ask *ask,
                                          struct consumer_table *table),
                          void (*answered)(struct coordinator_ask *ask))
{
    *ask = (struct coordinator_ask){
        .home = home, .context = context, .perform = perform, .answered = answered};
    arena_init(&ask->arena, COORDINATOR_ANSWER_BYTES_MAX);
}

static struct coordinator *coordinator_of(const struct coordinator_ask *ask)
{
    return coordinator_find(ask->performing, INTERNAL_TOPIC_OFFSETS, ask->raft_group_id);
}

struct consumer_table *coordinator_ask_table(const struct coordinator_ask *ask)
{
    struct coordinator *coordinator = ask->raft_group_id != 0 ? coordinator_of(ask) : NULL;
    return coordinator != NULL ? coordinator_enter(coordinator) : NULL;
}

static void perform(struct broker_shard *shard, struct coordinator_ask *ask)
{
    ask->performing = shard;
    ask->perform(ask, coordinator_ask_table(ask));
}

static void lead_confirmed(void *context, bool is_confirmed)
{
    struct coordinator_ask *ask = context;
    ask->confirmed(ask, is_confirmed ? coordinator_ask_table(ask) : NULL);
}

void coordinator_ask_confirm(struct coordinator_ask *ask,
                             void (*confirmed)(struct coordinator_ask *ask,
                                               struct consumer_table *table))
{
    ask->confirmed = confirmed;
    coordinator_confirm(coordinator_of(ask), lead_confirmed, ask);
}

static void deliver_out(struct shard *shard, struct shard_message *message)
{
    perform(shard_owner(shard), container_of(message, struct coordinator_ask, message));
}

static void deliver_home(struct shard *shard, struct shard_message *message)
{
    struct coordinator_ask *ask = container_of(message, struct coordinator_ask, message);
    require(shard_owner(shard) == ask->home);
    ask->answered(ask);
}

void coordinator_ask_send_to_shard(struct coordinator_ask *ask, uint32_t to)
{
    if (to == shard_id(ask->home->shard)) {
        perform(ask->home, ask);
        return;
    }
    list_node_init(&ask->message.node);
    ask->message.deliver = deliver_out;
    shard_post(ask->home->shard, to, &ask->message);
}

void coordinator_ask_send(struct coordinator_ask *ask, uint64_t raft_group_id)
{
    require(raft_group_id != 0);
    ask->raft_group_id = raft_group_id;
    coordinator_ask_send_to_shard(
        ask, replica_shard_of_group(raft_group_id, shard_count(ask->home->shard)));
}

void coordinator_ask_return(struct coordinator_ask *ask)
{
    struct broker_shard *from = ask->performing;
    if (from == ask->home) {
        ask->answered(ask);
        return;
    }
    list_node_init(&ask->message.node);
    ask->message.deliver = deliver_home;
    shard_post(from->shard, shard_id(ask->home->shard), &ask->message);
}

static void fence_confirmed(struct coordinator_ask *ask, struct consumer_table *table)
{
    if (table == NULL) {
        *ask->member_error = WIRE_ERROR_NOT_COORDINATOR;
    }
    coordinator_ask_return(ask);
}

void coordinator_ask_return_to_member(struct coordinator_ask *ask, enum wire_error *error)
{
    if (*error == WIRE_ERROR_FENCED_INSTANCE_ID) {
        ask->member_error = error;
        coordinator_ask_confirm(ask, fence_confirmed);
    } else {
        coordinator_ask_return(ask);
    }
}

void coordinator_ask_free(struct coordinator_ask *ask)
{
    arena_free(&ask->arena);
}

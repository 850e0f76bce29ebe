/* SPDX-License-Identifier: Apache-2.0
 *
 * deleted_names.c -- see deleted_names.h.
 */
#include "broker/controller/deleted_names.h"

#include "base/map.h"
#include "base/memory.h"
#include "base/time_units.h"
#include "broker/controller/controller.h"
#include "broker/controller/metadata_wait.h"
#include "broker/state/broker_shard.h"

#include <string.h>

/* Time for which a broker that does not lead keeps a name.  A broker that is cut off from the
 * controller leader gives up its leaderships much sooner (state/fitness.h). */
#define FOLLOWER_NS (60 * NS_PER_SECOND)

struct deleted_name {
    struct list_node node;
    uint64_t deleted_ns;
    bool is_awaited; /* the running wait covers the deletion */
    size_t length;
    char name[];
};

struct deleted_names {
    struct list by_age;
    struct map by_name;
    struct metadata_wait wait;
    bool is_waiting;
};

static struct deleted_name *oldest(struct deleted_names *names)
{
    struct list_node *node = list_first(&names->by_age);
    return node != NULL ? container_of(node, struct deleted_name, node) : NULL;
}

static void release(struct deleted_names *names, struct deleted_name *deleted)
{
    list_remove(&deleted->node);
    memory_free(map_take_bytes(&names->by_name, deleted->name, deleted->length));
}

void deleted_names_add(struct broker_shard *shard, struct wire_string name)
{
    struct deleted_names *names = shard->deleted_names;
    if (names == NULL) {
        return;
    }
    size_t length = wire_string_bytes(name);
    struct deleted_name *deleted = map_get_bytes(&names->by_name, name.data, length);
    if (deleted != NULL) {
        release(names, deleted);
    }
    deleted = memory_allocate_zeroed(sizeof *deleted + length);
    deleted->deleted_ns = io_now_ns(shard->loop);
    deleted->length = length;
    memcpy(deleted->name, name.data, length);
    list_append(&names->by_age, &deleted->node);
    map_put_bytes(&names->by_name, deleted->name, length, deleted);
    io_loop_again(shard->loop);
}

bool deleted_name_is_reserved(const struct broker_shard *shard, struct wire_string name)
{
    const struct deleted_names *names = shard->deleted_names;
    return names != NULL &&
           map_get_bytes(&names->by_name, name.data, wire_string_bytes(name)) != NULL;
}

static void waited(struct metadata_wait *wait)
{
    struct deleted_names *names = container_of(wait, struct deleted_names, wait);
    struct deleted_name *deleted;
    names->is_waiting = false;
    while (wait->is_complete && (deleted = oldest(names)) != NULL && deleted->is_awaited) {
        release(names, deleted);
    }
}

/* The leader asks the brokers until all have applied the deletions. */
static void release_names(struct broker_shard *shard)
{
    struct deleted_names *names = shard->deleted_names;
    struct deleted_name *deleted = oldest(names);
    struct replica_group_view view;
    if (deleted == NULL || names->is_waiting || shard->is_closing) {
        return;
    }
    if (controller_view(shard, &view)) {
        list_for_each(&names->by_age, node)
        {
            container_of(node, struct deleted_name, node)->is_awaited = true;
        }
        names->is_waiting = true;
        names->wait = (struct metadata_wait){.done = waited, .awaits_cut_off = true};
        metadata_wait_begin(shard, &names->wait);
        return;
    }
    for (; deleted != NULL && io_now_ns(shard->loop) - deleted->deleted_ns >= FOLLOWER_NS;
         deleted = oldest(names)) {
        release(names, deleted);
    }
}

static void deleted_names_new(struct broker_shard *shard)
{
    shard->deleted_names = memory_allocate_zeroed(sizeof *shard->deleted_names);
    list_init(&shard->deleted_names->by_age);
    map_init(&shard->deleted_names->by_name);
}

static bool is_idle(const struct broker_shard *shard)
{
    return !shard->deleted_names->is_waiting;
}

static void deleted_names_free(struct broker_shard *shard)
{
    map_free_with_values(&shard->deleted_names->by_name);
    memory_free(shard->deleted_names);
}

const struct shard_service deleted_names_service = {
    .name = "deleted_names",
    .is_for_shard_0 = true,
    .make = deleted_names_new,
    .end_turn = release_names,
    .is_idle = is_idle,
    .free = deleted_names_free,
};

/* SPDX-License-Identifier: Apache-2.0
 *
 * start_wait.c -- see start_wait.h.
 */
#include "broker/controller/start_wait.h"

#include "base/memory.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/delayed_operation.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"

/* Clients give a new connection ten seconds, and the tool gives it five. */
#define WAIT_NS 4000000000ull
/* After the metadata is loaded.  A broker or leader that is still missing then is down. */
#define OTHERS_WAIT_NS 500000000ull

struct start_wait {
    struct delayed_operation condition;
    size_t topic_position; /* of the first topic whose elections may still run */
    uint32_t awaited_partition;
};

static bool knows_brokers(const struct broker_shard *shard)
{
    const struct cluster_broker *broker = NULL;
    size_t position = 0;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        if (!broker_is_live(shard, broker->id)) {
            return false;
        }
    }
    return true;
}

/* Goes on where the last call has stopped, because this runs in every turn. */
static bool knows_leaders(struct start_wait *wait)
{
    const struct cluster_topic *topic = NULL;
    size_t position = wait->topic_position;
    while ((topic = cluster_topic_next(wait->condition.shard->metadata, &position)) != NULL) {
        if (topic_place_expects_leaders(wait->condition.shard, topic, &wait->awaited_partition)) {
            return false;
        }
        wait->topic_position = position;
    }
    return true;
}

static bool knows_cluster(struct delayed_operation *condition)
{
    struct start_wait *wait = container_of(condition, struct start_wait, condition);
    const struct broker_shard *shard = wait->condition.shard;
    if (!shard->metadata_is_loaded) {
        return false;
    }
    /* A single broker has nobody to hear from, and serves each partition as soon as it is open. */
    return cluster_broker_count(shard->metadata) == 1 ||
           io_now_ns(shard->loop) - shard->metadata_loaded_ns >= OTHERS_WAIT_NS ||
           (knows_brokers(shard) && knows_leaders(wait));
}

static void waited(struct delayed_operation *condition, bool in_time)
{
    (void)in_time;
    struct broker_shard *shard = condition->shard;
    shard->is_starting = shard->is_closing; /* a closing shard begins no waiting request */
    memory_free(container_of(condition, struct start_wait, condition));
}

static void start_wait_begin(struct broker_shard *shard)
{
    struct start_wait *wait = memory_allocate_zeroed(sizeof *wait);
    wait->condition.holds = knows_cluster;
    wait->condition.done = waited;
    shard->is_starting = true;
    delayed_operation_start(shard, &wait->condition, io_clock_ns(shard->loop) + WAIT_NS);
}

const struct shard_service start_wait_service = {
    .start = start_wait_begin,
};

/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_format.c -- takes the data directory to the format of the cluster's feature level.
 *
 * Shard 0 makes the format durable in `meta` and only then tells the shards.  So an older build
 * refuses the directory before it holds anything that this build would overlook.
 *
 * Locality: shard 0.
 */
#include "base/memory.h"
#include "base/trace.h"
#include "broker/route/shard_call.h"
#include "broker/shard_parts.h"
#include "broker/state/broker_end.h"
#include "cluster/feature.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define RETRY_NS 1000000000ull /* a stop waits for the next attempt */

_Static_assert(DATA_FORMAT_FLOOR == CLUSTER_LEVEL_FLOOR &&
                   DATA_FORMAT_NEWEST == CLUSTER_LEVEL_NEWEST,
               "each level has its format");

struct format_work {
    struct io_work work;
    struct io_timer retry;
    struct broker_shard *state;
    uint32_t format;
    int result;
    bool has_warned;
};

static void follow_format(struct broker_shard *state, const void *format)
{
    state->data_format = *(const uint32_t *)format;
}

static void notify_shards(struct broker_shard *state, uint32_t format)
{
    state->data_format = format;
    for (uint32_t to = 1; to < state->broker->shard_count; to++) {
        shard_notify(state, to, follow_format, &format, sizeof format);
    }
}

static void raise_run(struct io_work *work)
{
    struct format_work *raising = container_of(work, struct format_work, work);
    raising->result =
        data_directory_raise_format(&raising->state->broker->directory, raising->format);
}

static void retry_due(struct io_timer *timer)
{
    struct format_work *raising = container_of(timer, struct format_work, retry);
    struct broker_shard *state = raising->state;
    if (state->is_short_of_space && !state->broker->is_stopping) {
        io_timer_start(state->loop, timer, io_now_ns(state->loop) + RETRY_NS);
    } else {
        io_work_submit(state->loop, &raising->work);
    }
}

/* Each attempt writes a new file, so no failed sync is repeated. */
static void retry_later(struct format_work *raising)
{
    struct broker_shard *state = raising->state;
    if (!raising->has_warned) {
        raising->has_warned = true;
        trace_warn("the data directory stays at format %" PRIu32
                   " until its meta file can be written: %s",
                   state->data_format, strerror(-raising->result));
    }
    io_timer_start(state->loop, &raising->retry, io_now_ns(state->loop) + RETRY_NS);
}

static void raise_done(struct io_work *work)
{
    struct format_work *raising = container_of(work, struct format_work, work);
    struct broker_shard *state = raising->state;
    int result = raising->result;
    bool is_shortage =
        result == -ENOSPC || result == -EDQUOT || result == -EMFILE || result == -ENFILE;
    if (is_shortage && !state->broker->is_stopping) {
        retry_later(raising);
        return;
    }
    state->broker->is_raising_format = false;
    if (result != 0 && !is_shortage) {
        broker_abandon("cannot write the data directory's meta file");
    } else if (!state->broker->is_stopping) {
        trace_info("The data directory has format %" PRIu32 " from now on", raising->format);
        notify_shards(state, raising->format);
        broker_shard_follow_level(state); /* the level may have risen again */
    }
    memory_free(raising);
}

void broker_shard_follow_level(struct broker_shard *state)
{
    struct broker *broker = state->broker;
    uint32_t format = (uint32_t)cluster_feature_level(state->metadata, CLUSTER_FEATURE_FLOTILLA);
    if (broker_shard_id(state) != 0 || format <= state->data_format || broker->is_raising_format ||
        broker->is_stopping) {
        return;
    }
    struct format_work *raising = memory_allocate_zeroed(sizeof *raising);
    raising->state = state;
    raising->format = format;
    raising->work.run = raise_run;
    raising->work.done = raise_done;
    list_node_init(&raising->work.node);
    io_timer_init(&raising->retry, retry_due);
    broker->is_raising_format = true;
    io_work_submit(state->loop, &raising->work);
}

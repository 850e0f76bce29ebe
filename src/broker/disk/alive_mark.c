/* SPDX-License-Identifier: Apache-2.0
 *
 * alive_mark.c -- see alive_mark.h.
 */
#include "broker/disk/alive_mark.h"

#include "base/memory.h"
#include "broker/state/broker_process.h"
#include "broker/state/data_age.h"

#define INTERVAL_NS (60ull * 1000 * 1000 * 1000)

struct alive_mark {
    struct broker_shard *shard;
    struct io_work work;
    int64_t alive_ms;
    bool is_writing;
};

static void run(struct io_work *work)
{
    struct alive_mark *mark = container_of(work, struct alive_mark, work);
    data_directory_set_alive(&mark->shard->broker->directory, mark->alive_ms);
}

static void done(struct io_work *work)
{
    container_of(work, struct alive_mark, work)->is_writing = false;
}

static void write_mark(struct broker_shard *shard)
{
    struct alive_mark *mark = shard->alive_mark;
    if (!mark->is_writing) {
        mark->is_writing = true;
        int64_t time_ms = data_age_deletion_time_ms(shard);
        mark->alive_ms = time_ms != 0 ? time_ms - shard->age_lead_ms : 0;
        mark->work = (struct io_work){.run = run, .done = done};
        list_node_init(&mark->work.node);
        io_work_submit(shard->loop, &mark->work);
    }
}

static void make(struct broker_shard *shard)
{
    shard->alive_mark = memory_allocate_zeroed(sizeof *shard->alive_mark);
    shard->alive_mark->shard = shard;
}

static bool is_idle(const struct broker_shard *shard)
{
    return !shard->alive_mark->is_writing;
}

static void free_mark(struct broker_shard *shard)
{
    memory_free(shard->alive_mark);
}

const struct shard_service alive_mark_service = {
    .name = "alive_mark",
    .is_for_shard_0 = true,
    .make = make,
    .tick = write_mark,
    .tick_ns = INTERVAL_NS,
    .stop = write_mark,
    .is_idle = is_idle,
    .free = free_mark,
};

/* SPDX-License-Identifier: Apache-2.0
 *
 * generation_keeper.c -- see generation_keeper.h.
 */
#include "broker/peer/generation_keeper.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/disk/disk_probe.h"
#include "broker/peer/generation_store.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"
#include "replica/commit_checkpoint_file.h"

#include <errno.h>
#include <string.h>

#define GENERATION_NS 3000000000ull

struct generation_keeper {
    struct broker_shard *shard;
    struct io_work work;
    bool is_writing;
    struct own_generations own; /* being written, as the next */
    struct generations others;
    uint64_t begin_ns;
    struct generation_store_results results;
    int result_before; /* of the write before; a lasting failure is logged once */
};

uint64_t generation_to_announce(const struct broker *broker, uint32_t broker_id)
{
    if (!atomic_load(&broker->has_synced_generations)) {
        return 0;
    }
    uint64_t generation = own_generation_for(&broker->own_generations, broker_id);
    return generation > 0 ? generation - 1 : 0;
}

/* ---- Storing ---- */

static void write_generations(struct io_work *work)
{
    struct generation_keeper *keeper = container_of(work, struct generation_keeper, work);
    keeper->results = generation_store_write(keeper->shard->config->data_directory, &keeper->own,
                                             &keeper->others);
}

/* After a failed write the generations stay, and the next attempt writes the records anew. */
static void generations_written(struct io_work *work)
{
    struct generation_keeper *keeper = container_of(work, struct generation_keeper, work);
    struct broker *broker = keeper->shard->broker;
    struct generation_store_results results = keeper->results;
    keeper->is_writing = false;
    disk_probe_note_sync(keeper->shard, io_now_ns(keeper->shard->loop) - keeper->begin_ns);
    if (results.sync != 0 || results.write == -EIO) {
        broker_abandon("cannot write the data directory's " COMMIT_CHECKPOINT_NAME " file");
    }
    if (results.overflow == -EIO) {
        broker_abandon("cannot write the data directory's generations file");
    }
    if (results.write == 0) {
        own_generations_copy(&broker->own_generations, &keeper->own);
        atomic_store(&broker->has_synced_generations, true);
    }
    int result = results.write != 0 ? results.write : results.overflow;
    if (result != 0 && result != keeper->result_before) {
        trace_warn("cannot store the generation of the data directory: %s", strerror(-result));
    }
    keeper->result_before = result;
}

/* Forgets the brokers that have left, but only where they take up room. */
static void forget_departed(struct broker_shard *shard, struct own_generations *own)
{
    struct generations *known = &shard->generations;
    for (uint32_t i = known->count; i > 0 && known->count > GENERATIONS_IN_CHECKPOINT_MAX; i--) {
        if (cluster_broker_find(shard->metadata, known->items[i - 1].broker_id) == NULL) {
            known->items[i - 1] = known->items[--known->count];
        }
    }
    own_generations_make_room(own, shard->metadata);
}

/* Raises the generation for each attached broker, whose hello has shown that it knows no later one.
 * Returns false when there is no such broker. */
static bool raise_generations(const struct broker_shard *shard, struct own_generations *own)
{
    bool has_company = false;
    size_t position = 0;
    const struct peer_status *status = NULL;
    while ((status = peer_links_next(shard->links, &position)) != NULL) {
        has_company = has_company || status->is_attached;
        if (status->is_attached && own->is_per_broker) {
            own_generation_raise(own, status->broker_id);
        }
    }
    own->highest += has_company;
    if (!own->is_per_broker) {
        atomic_store(&own->unlisted, own->highest);
    }
    return has_company;
}

/* A process first stores the generations that it has read.  One generation for all brokers rises
 * only after the registration, or an older copy could catch up unnoticed; until then the keeper
 * stores it again, to remember those of the others. */
static void store_due(struct broker_shard *shard)
{
    struct generation_keeper *keeper = shard->generation_keeper;
    struct broker *broker = shard->broker;
    struct own_generations *own = &keeper->own;
    if (keeper->is_writing) {
        return;
    }
    own_generations_copy(own, &broker->own_generations);
    own->is_per_broker = own->is_per_broker || shard->data_format >= DATA_FORMAT_GENERATIONS;
    if (broker->has_joined) {
        forget_departed(shard, own);
    }
    bool is_durable = own->highest == 0 || atomic_load(&broker->has_synced_generations);
    bool may_raise = is_durable && (own->is_per_broker || broker->has_joined);
    if (may_raise ? !raise_generations(shard, own) : own->highest == 0) {
        return;
    }
    keeper->others = shard->generations;
    keeper->is_writing = true;
    keeper->begin_ns = io_now_ns(shard->loop);
    io_sync_work_submit(shard->loop, &keeper->work);
}

/* ---- Start and stop ---- */

static void generation_keeper_new(struct broker_shard *shard)
{
    struct generation_keeper *keeper = memory_allocate_zeroed(sizeof *keeper);
    keeper->shard = shard;
    keeper->work.run = write_generations;
    keeper->work.done = generations_written;
    list_node_init(&keeper->work.node);
    shard->generation_keeper = keeper;
}

static bool generation_keeper_is_idle(const struct broker_shard *shard)
{
    return !shard->generation_keeper->is_writing;
}

static void generation_keeper_free(struct broker_shard *shard)
{
    require(generation_keeper_is_idle(shard));
    memory_free(shard->generation_keeper);
}

const struct shard_service generation_keeper_service = {
    .name = "generation_keeper",
    .is_for_shard_0 = true,
    .make = generation_keeper_new,
    .start = store_due,
    .tick = store_due,
    .tick_ns = GENERATION_NS,
    .is_idle = generation_keeper_is_idle,
    .free = generation_keeper_free,
};

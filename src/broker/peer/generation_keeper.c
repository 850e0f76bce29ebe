/* SPDX-License-Identifier: Apache-2.0
 *
 * generation_keeper.c -- see generation_keeper.h.
 */
#include "broker/peer/generation_keeper.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/disk/disk_probe.h"
#include "broker/identity/generation_store.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"
#include "replica/commit_checkpoint_file.h"

#include <errno.h>
#include <string.h>

#define GENERATION_NS 3000000000ull
/* Idle links of a large cluster ping seldom.  They do so this long before each store, so that the
 * news of a generation is durable within the promised ten seconds. */
#define PING_LEAD_NS (PEER_LINK_PING_NS + 100000000ull)

struct generation_keeper {
    struct broker_shard *shard;
    struct io_work work;
    bool is_writing;
    struct own_generations own; /* the copy that is being written */
    struct generations others;  /* the copy that is being written */
    uint64_t begin_ns;
    int write_result;
    int sync_result;
    /* The results of the attempt before, so that a lasting failure is logged once. */
    int write_result_before;
    int overflow_result_before;
    struct witness witnesses[OWN_GENERATIONS_MAX]; /* their generations rise next */
    uint32_t witness_count;
    uint64_t pause_ns; /* before the next tick */
};

/* ---- Raising ---- */

/* Keeps only the latest directory of a broker, so that no generation rises twice at once. */
static void add_witness(struct generation_keeper *keeper, const struct witness *witness)
{
    uint32_t at = 0;
    while (at < keeper->witness_count && keeper->witnesses[at].broker_id != witness->broker_id) {
        at++;
    }
    if (at < OWN_GENERATIONS_MAX) {
        keeper->witnesses[at] = *witness;
        keeper->witness_count += at == keeper->witness_count;
    }
}

void generation_keeper_pinged(struct broker_shard *shard, const struct witness *caller,
                              int64_t generation)
{
    add_witness(shard->generation_keeper, caller);
    if (generation > 0) {
        generations_note(&shard->generations, caller->broker_id, &caller->directory_id,
                         (uint64_t)generation);
    }
}

/* Raises the generation for each broker that is connected in either direction: the hello has shown
 * that it knows no later one.  Returns false when there is no such broker. */
static bool raise_generations(struct generation_keeper *keeper)
{
    struct own_generations *own = &keeper->own;
    size_t position = 0;
    const struct peer_status *status = NULL;
    while ((status = peer_links_next(keeper->shard->links, &position)) != NULL) {
        if (status->is_attached) {
            add_witness(keeper, &(struct witness){status->broker_id, status->directory_id});
        }
    }
    if (keeper->witness_count == 0) {
        return false;
    }
    own->highest++;
    for (uint32_t i = 0; i < keeper->witness_count; i++) {
        own_generation_raise(own, &keeper->witnesses[i]);
    }
    keeper->witness_count = 0;
    return true;
}

/* Forgets the brokers that have left, but only where they take up room. */
static void forget_departed(struct broker_shard *shard, struct own_generations *own)
{
    if (shard->generations.count > GENERATIONS_IN_CHECKPOINT_MAX) {
        generations_keep_registered(&shard->generations, shard->metadata);
    }
    own_generations_make_room(own, shard->metadata);
}

/* ---- Storing ---- */

static void submit(struct generation_keeper *keeper, void (*run)(struct io_work *),
                   void (*done)(struct io_work *))
{
    keeper->is_writing = true;
    keeper->work.run = run;
    keeper->work.done = done;
    io_sync_work_submit(keeper->shard->loop, &keeper->work);
}

static void write_overflow(struct io_work *work)
{
    struct generation_keeper *keeper = container_of(work, struct generation_keeper, work);
    keeper->write_result = generation_store_write_overflow(keeper->shard->config->data_directory,
                                                           &keeper->own, &keeper->others);
}

/* Each attempt writes a new file, so no failed sync is repeated. */
static void overflow_written(struct io_work *work)
{
    struct generation_keeper *keeper = container_of(work, struct generation_keeper, work);
    keeper->is_writing = false;
    if (keeper->write_result == -EIO) {
        broker_abandon("cannot write the data directory's generations file");
    }
    if (keeper->write_result != 0 && keeper->write_result != keeper->overflow_result_before) {
        trace_warn("cannot store the generations of all other brokers: %s",
                   strerror(-keeper->write_result));
    }
    keeper->overflow_result_before = keeper->write_result;
}

static void write_records(struct io_work *work)
{
    struct generation_keeper *keeper = container_of(work, struct generation_keeper, work);
    keeper->write_result = generation_store_write(
        keeper->shard->config->data_directory, &keeper->own, &keeper->others, &keeper->sync_result);
}

/* After a failed write the generations stay, and the next attempt writes the records anew. */
static void records_written(struct io_work *work)
{
    struct generation_keeper *keeper = container_of(work, struct generation_keeper, work);
    struct broker *broker = keeper->shard->broker;
    int result = keeper->write_result;
    keeper->is_writing = false;
    disk_probe_note_sync(keeper->shard, io_now_ns(keeper->shard->loop) - keeper->begin_ns);
    if (keeper->sync_result != 0 || result == -EIO) {
        broker_abandon("cannot write the data directory's " COMMIT_CHECKPOINT_NAME " file");
    }
    if (result == 0) {
        own_generations_copy(&broker->own_generations, &keeper->own);
        atomic_store(&broker->own_generations.is_synced, true);
    } else if (result != keeper->write_result_before) {
        trace_warn("cannot store the generation of the data directory: %s", strerror(-result));
    }
    keeper->write_result_before = result;
    if (result == 0 && keeper->others.count > GENERATIONS_IN_CHECKPOINT_MAX) {
        submit(keeper, write_overflow, overflow_written);
    }
}

/* Raises the generations and stores them.  The first store of a process only repeats the ones that
 * it has read, because an earlier process may have left them in the page cache alone. */
static void store_due(struct broker_shard *shard)
{
    struct generation_keeper *keeper = shard->generation_keeper;
    struct broker *broker = shard->broker;
    struct own_generations *own = &keeper->own;
    if (keeper->is_writing) {
        return;
    }
    own_generations_copy(own, &broker->own_generations);
    if (broker->has_joined) {
        forget_departed(shard, own);
    }
    bool is_durable = own->highest == 0 || atomic_load(&broker->own_generations.is_synced);
    if (is_durable && !raise_generations(keeper)) {
        return;
    }
    keeper->others = shard->generations;
    keeper->begin_ns = io_now_ns(shard->loop);
    submit(keeper, write_records, records_written);
}

static void generation_keeper_tick(struct broker_shard *shard)
{
    struct generation_keeper *keeper = shard->generation_keeper;
    if (keeper->pause_ns == GENERATION_NS - PING_LEAD_NS) {
        peer_links_ping_all_next(shard->links);
        keeper->pause_ns = PING_LEAD_NS;
        return;
    }
    store_due(shard);
    bool pings_seldom = peer_links_ping_ns_max(shard->links) > PEER_LINK_PING_NS;
    keeper->pause_ns = pings_seldom ? GENERATION_NS - PING_LEAD_NS : GENERATION_NS;
}

static uint64_t generation_keeper_pause_ns(const struct broker_shard *shard)
{
    return shard->generation_keeper->pause_ns;
}

/* ---- Start and stop ---- */

static void generation_keeper_new(struct broker_shard *shard)
{
    struct generation_keeper *keeper = memory_allocate_zeroed(sizeof *keeper);
    keeper->shard = shard;
    keeper->pause_ns = GENERATION_NS;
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
    .tick = generation_keeper_tick,
    .next_tick_ns = generation_keeper_pause_ns,
    .is_idle = generation_keeper_is_idle,
    .free = generation_keeper_free,
};

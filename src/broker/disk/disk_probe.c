/* SPDX-License-Identifier: Apache-2.0
 *
 * disk_probe.c -- see disk_probe.h.
 */
#include "broker/disk/disk_probe.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/state/broker_process.h"
#include "broker/state/lasting_delay.h"

#include <inttypes.h>

#define LOOK_NS 1000000000ull

#define IDLE_LOOKS_MAX 10
#define BUSY_LOOKS 7 /* with a sample each, after which a lasting delay shows */

struct disk_probe {
    uint64_t flushes; /* of the shard until the last look, as the next */
    uint64_t flushes_us;
    uint32_t idle_looks;
    uint32_t busy_looks; /* in a row, up to BUSY_LOOKS */
    struct lasting_delay delay;
};

static void add_sample(struct broker_shard *shard, uint64_t duration_ns)
{
    shard->disk_probe->idle_looks = 0;
    counter_set(&shard->stats.lasting_flush_ms,
                lasting_delay_add(&shard->disk_probe->delay, duration_ns));
}

/* Flushes of records say more: a small sync may be quick on a disk that lacks bandwidth. */
void disk_probe_note_sync(struct broker_shard *shard, uint64_t duration_ns)
{
    bool is_busy = shard->disk_probe->busy_looks == BUSY_LOOKS;
    counter_set(&shard->stats.periodic_sync_ms, is_busy ? 0 : duration_ns / 1000000);
    if (shard->disk_probe->idle_looks >= 2) {
        add_sample(shard, duration_ns);
    }
}

static void measure(struct broker_shard *shard, uint64_t waits_ns)
{
    struct disk_probe *probe = shard->disk_probe;
    const struct histogram *all = &replica_log_stats(shard->replicas)->flush_us;
    uint64_t count = counter_read(&all->count) - probe->flushes;
    uint64_t sum_us = counter_read(&all->sum_us) - probe->flushes_us;
    probe->flushes += count;
    probe->flushes_us += sum_us;
    if (count > 0) {
        add_sample(shard, sum_us / count * 1000);
    } else if (waits_ns >= LOOK_NS / 2) {
        add_sample(shard, waits_ns);
    } else if (++probe->idle_looks == IDLE_LOOKS_MAX) {
        probe->delay = (struct lasting_delay){0};
        counter_set(&shard->stats.lasting_flush_ms, 0);
        counter_set(&shard->stats.periodic_sync_ms, 0);
    }
    probe->busy_looks =
        probe->idle_looks > 0 ? 0 : probe->busy_looks + (probe->busy_looks < BUSY_LOOKS);
}

uint32_t disk_probe_flush_ms(const struct broker *broker)
{
    uint64_t longest_ms = 0;
    for (uint32_t i = 0; i < broker->shard_count; i++) {
        uint64_t ms = counter_read(&broker->shard_states[i].stats.lasting_flush_ms);
        longest_ms = ms > longest_ms ? ms : longest_ms;
    }
    return (uint32_t)longest_ms;
}

uint32_t disk_probe_announced_ms(const struct broker *broker)
{
    uint32_t lasting_ms = disk_probe_flush_ms(broker);
    uint32_t latest_ms = (uint32_t)counter_read(&broker->shard_states[0].stats.periodic_sync_ms);
    return latest_ms > lasting_ms ? latest_ms : lasting_ms;
}

static void set_hung(struct broker_shard *shard, bool is_hung, uint64_t waits_ns)
{
    counter_set(&shard->stats.shards_with_hung_disk, is_hung);
    if (is_hung) {
        atomic_fetch_add(&shard->broker->shards_with_hung_disk, 1);
        trace_error("the disk under %s does not answer: one flush has taken %" PRIu64
                    " ms so far; this shard transfers its leaderships to other brokers",
                    shard->config->data_directory, waits_ns / 1000000);
    } else {
        atomic_fetch_sub(&shard->broker->shards_with_hung_disk, 1);
        trace_info("the disk under %s answers again", shard->config->data_directory);
    }
}

static void check_flush(struct broker_shard *shard)
{
    uint64_t waits_ns = replica_flush_waits_ns(shard->replicas);
    bool is_hung = waits_ns > DISK_PROBE_HUNG_NS;
    bool was_hung = counter_read(&shard->stats.shards_with_hung_disk) > 0;
    if (is_hung != was_hung) {
        set_hung(shard, is_hung, waits_ns);
    }
    measure(shard, waits_ns);
    counter_set(&shard->stats.append_senders, replica_sender_count(shard->replicas));
}

static void make(struct broker_shard *shard)
{
    shard->disk_probe = memory_allocate_zeroed(sizeof *shard->disk_probe);
}

static void free_probe(struct broker_shard *shard)
{
    memory_free(shard->disk_probe);
}

const struct shard_service disk_probe_service = {
    .name = "disk_probe",
    .make = make,
    .free = free_probe,
    .tick = check_flush,
    .tick_ns = LOOK_NS,
};

/* SPDX-License-Identifier: Apache-2.0
 *
 * disk_probe.c -- see disk_probe.h.
 */
#include "broker/disk/disk_probe.h"

#include "base/trace.h"
#include "broker/state/broker_process.h"

#include <inttypes.h>

#define LOOK_NS 1000000000ull

static void transfer_leaderships(struct broker_shard *shard)
{
    struct replica_group *group = NULL;
    size_t position = 0;
    while ((group = replica_group_next(shard->replicas, &position)) != NULL) {
        (void)replica_transfer_leadership(group, 0); /* refused if this replica does not lead */
    }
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
    if (is_hung) {
        transfer_leaderships(shard);
    }
}

const struct shard_service disk_probe_service = {
    .name = "disk_probe",
    .tick = check_flush,
    .tick_ns = LOOK_NS,
};

/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_partitions.c -- starts the partitions that the data directory holds for a shard, and stops
 * all partitions when the shard closes.
 *
 * Locality: the shard's own thread.
 */
#include "base/array.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/partition/partition.h"
#include "broker/reconcile/reconciler.h"
#include "broker/shard_parts.h"

#include <inttypes.h>

struct found_groups {
    struct partition_spec *specs;
    size_t count;
    size_t capacity;
};

static void found_group(uint64_t raft_group_id, const uint8_t *description,
                        size_t description_length, void *context)
{
    struct found_groups *found = context;
    if (raft_group_id == CLUSTER_CONTROLLER_GROUP_ID) {
        return;
    }
    array_reserve(found->specs, found->capacity, found->count + 1);
    struct partition_spec *spec = &found->specs[found->count];
    if (!partition_spec_decode(spec, description, description_length) ||
        spec->raft_group_id != raft_group_id) {
        trace_error("group %" PRIu64
                    ": the broker does not start it, because its stored description is invalid",
                    raft_group_id);
        return;
    }
    found->count++;
}

static void found_started(void *context, enum replica_result result)
{
    const struct broker_shard *state = context;
    if (result == REPLICA_NO_FILES) {
        reconciler_note_unserved(state->reconciler);
        return;
    }
    /* A stop, or the topic's deletion, that overtakes the start is no failure. */
    bool is_wanted = result != REPLICA_NOT_RUNNING && result != REPLICA_DELETED;
    if (result != REPLICA_OK && is_wanted) {
        trace_error("cannot start a group of the data directory: %s", replica_result_text(result));
    }
}

static void start_found(struct broker_shard *state)
{
    struct found_groups found = {NULL, 0, 0};
    replica_manager_scan(state->replicas, found_group, &found);
    for (size_t i = 0; i < found.count; i++) {
        partition_start(state, &found.specs[i], found_started, state);
    }
    memory_free(found.specs);
}

static void partition_let_go(void *context, enum replica_result result)
{
    (void)context;
    (void)result;
}

static void let_partitions_go(struct broker_shard *state)
{
    size_t count = 0;
    size_t position = 0;
    struct partition *partition = NULL;
    uint64_t *group_ids = memory_allocate(state->partitions.count * sizeof *group_ids);
    while ((partition = map_next(&state->partitions, &position)) != NULL) {
        group_ids[count++] = partition_spec_of(partition)->raft_group_id;
    }
    for (size_t i = 0; i < count; i++) {
        partition_stop(state, group_ids[i], false, partition_let_go, NULL);
    }
    memory_free(group_ids);
}

static bool has_no_partitions(const struct broker_shard *state)
{
    return state->partitions.count == 0;
}

const struct shard_service stored_partitions_service = {
    .start = start_found,
    .close = let_partitions_go,
    .is_idle = has_no_partitions,
};

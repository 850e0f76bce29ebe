/* SPDX-License-Identifier: Apache-2.0
 *
 * check_state.c -- compares the states that replicas built from the same log, when the cluster is
 * at rest.
 *
 * - state-divergence: two replicas applied the same entries, and their states differ: the metadata
 *   of the cluster, the memory of producers, the list of objects, the consumer groups, or the
 * transactions.
 * - left-open: a replica has an open transaction.
 *
 * The checker compares the snapshots that the states would write.  Snapshots of metadata and
 * producers are equal bytes for equal states; the records of a consumer group table have any order.
 */
#include "cluster_sim/check.h"
#include "cluster_sim/cluster_sim.h"

#include "archive/list.h"
#include "base/assert.h"
#include "base/crc32c.h"
#include "broker/broker.h"
#include "broker/coordinator/coordinator.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_state.h"
#include "cluster/cluster.h"
#include "cluster_sim/rest.h"
#include "consumer/consumer.h"
#include "producer/table.h"
#include "producer/transactions.h"
#include "replica/group.h"
#include "wire/batch.h"

#define RECORD_BYTES_MAX (16u * 1024 * 1024)

struct state {
    uint64_t applied_index;
    uint64_t digest;
};

static uint64_t digest_of(struct buf *content)
{
    uint64_t digest =
        ((uint64_t)content->length_bytes << 32) | crc32c(0, content->data, content->length_bytes);
    buf_release(content);
    return digest;
}

/* Leaves out the aborted transactions, which each replica forgets with its own retention and
 * compaction.  Readers judge these. */
static uint64_t digest_producers(const struct cluster_sim *sim, const struct producer_table *table)
{
    struct producer_table *copy = producer_table_new();
    struct buf *content = NULL;
    producer_snapshot_write(table, &content);
    bool is_restored = producer_snapshot_restore(copy, content->data, content->length_bytes);
    ensure(is_restored);
    buf_release(content);
    producer_forget_aborts(copy, 0, INT64_MAX);
    copy->start_offset = 0;
    expiry_remove_sleepers(&sim->expiry, copy);
    producer_snapshot_write(copy, &content);
    producer_table_free(copy);
    return digest_of(content);
}

/* ---- Consumer groups ---- */

static uint64_t add_records(const struct wire_batch *batch)
{
    uint64_t sum = 0;
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(batch, RECORD_BYTES_MAX);
    while (wire_record_reader_next(reader, &record)) {
        size_t key_length = record.key.length > 0 ? (size_t)record.key.length : 0;
        size_t value_length = record.value.length > 0 ? (size_t)record.value.length : 0;
        uint32_t key = crc32c(0, record.key.data, key_length);
        sum += (uint64_t)key << 32 | crc32c(key, record.value.data, value_length);
    }
    wire_record_reader_close(reader);
    return sum;
}

static uint64_t digest_groups(struct consumer_table *table)
{
    struct buf *content = NULL;
    struct wire_cursor cursor;
    uint64_t sum = 0;
    consumer_table_snapshot_write(table, &content);
    wire_cursor_init(&cursor, content->data, content->length_bytes, NULL);
    (void)wire_read_int16(&cursor);
    int32_t count = wire_read_int32(&cursor);
    for (int32_t i = 0; i < count; i++) {
        int32_t length = wire_read_int32(&cursor);
        const uint8_t *data = wire_read_raw(&cursor, (size_t)length);
        struct wire_batch batch;
        bool is_batch = data != NULL && wire_batch_read(&batch, data, (size_t)length);
        ensure(is_batch);
        sum += add_records(&batch);
    }
    buf_release(content);
    return sum;
}

/* ---- One replica ---- */

/* Returns false when the replica does not run on that host. */
static bool state_of_partition(struct cluster_sim *sim, uint32_t host, uint64_t raft_group_id,
                               struct state *state)
{
    struct broker *broker = sim_host_broker(sim->hosts[host]);
    struct replica_group *group = broker == NULL ? NULL : rest_find_group(broker, raft_group_id);
    if (group == NULL) {
        return false;
    }
    uint32_t shard = replica_shard_of_group(raft_group_id, broker_shard_count(broker));
    struct partition *partition = partition_find(broker_shard_at(broker, shard), raft_group_id);
    if (partition == NULL) {
        return false;
    }
    if (producer_open_count(partition->producers) > 0) {
        sim_world_fail(sim->world, "left-open: %s-%u has an open transaction on broker %u",
                       partition->spec.topic, partition->spec.partition, host);
    }
    state->applied_index = group->applied_index;
    state->digest = digest_producers(sim, partition->producers);
    for (size_t i = 0; i < archive_list_count(partition->tier); i++) {
        state->digest += partition->tier->entries[i].object.nonce;
    }
    struct coordinator *groups =
        coordinator_find(partition->shard, INTERNAL_TOPIC_OFFSETS, partition->spec.raft_group_id);
    if (groups != NULL) {
        state->digest += digest_groups(coordinator_enter(groups));
    } else if (partition->is_internal) {
        struct buf *content = coordinator_feature.snapshot_write(partition);
        state->digest += content == NULL ? 0 : digest_of(content);
    }
    return true;
}

static bool state_of_metadata(struct cluster_sim *sim, uint32_t host, uint64_t raft_group_id,
                              struct state *state)
{
    struct broker *broker = sim_host_broker(sim->hosts[host]);
    struct replica_group *group = broker == NULL ? NULL : rest_find_group(broker, raft_group_id);
    struct buf *content = NULL;
    if (group == NULL) {
        return false;
    }
    cluster_snapshot_write(broker_shard_at(broker, 0)->metadata, &content);
    state->applied_index = group->applied_index;
    state->digest = digest_of(content);
    return true;
}

/* ---- All of a group ---- */

static void compare(struct cluster_sim *sim, uint64_t raft_group_id,
                    bool (*state_of)(struct cluster_sim *sim, uint32_t host, uint64_t raft_group_id,
                                     struct state *state))
{
    struct state states[SWARM_BROKERS_MAX + 1];
    bool is_known[SWARM_BROKERS_MAX + 1] = {false};
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        is_known[i] = state_of(sim, i, raft_group_id, &states[i]);
        for (uint32_t j = 1; is_known[i] && j < i; j++) {
            if (is_known[j] && states[j].applied_index == states[i].applied_index &&
                states[j].digest != states[i].digest) {
                sim_world_fail(sim->world,
                               "state-divergence: group %lu at index %lu: brokers %u and %u differ",
                               (unsigned long)raft_group_id, (unsigned long)states[i].applied_index,
                               j, i);
            }
        }
    }
}

void check_states_equal(struct cluster_sim *sim)
{
    compare(sim, CLUSTER_CONTROLLER_GROUP_ID, state_of_metadata);
    const struct cluster_metadata *metadata = rest_metadata(sim);
    require(metadata != NULL);
    const struct cluster_topic *topic;
    size_t position = 0;
    while ((topic = cluster_topic_next(metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            compare(sim, topic->partitions[i].raft_group_id, state_of_partition);
        }
    }
}

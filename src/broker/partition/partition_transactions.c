/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_transactions.c -- finds the last stable offset, and notices transactions that hold it
 * back for too long.
 *
 * Locality: the shard of the partitions.
 */
#include "broker/partition/partition_transactions.h"

#include "base/assert.h"
#include "base/time_units.h"
#include "base/trace.h"
#include "broker/partition/partition_state.h"
#include "broker/state/broker_shard.h"

#include <inttypes.h>

void partition_transactions_init(struct partition_transactions *transactions)
{
    *transactions = (struct partition_transactions){.oldest_offset = -1};
    list_init(&transactions->verification_queues);
    map_init(&transactions->queue_by_producer_id);
    list_init(&transactions->markers_held);
    list_init(&transactions->markers_appended);
}

void partition_transactions_free(struct partition_transactions *transactions)
{
    ensure(list_is_empty(&transactions->verification_queues) &&
           list_is_empty(&transactions->markers_held));
    ensure(list_is_empty(&transactions->markers_appended));
    map_free(&transactions->queue_by_producer_id);
}

/* ---- Offsets ---- */

uint64_t partition_decided_offset(const struct partition *partition)
{
    int64_t high_watermark = (int64_t)replica_high_watermark(partition->group);
    return (uint64_t)producer_stable_offset(partition->producers, high_watermark);
}

uint64_t partition_stable_offset(const struct partition *partition)
{
    uint64_t decided = partition_decided_offset(partition);
    uint64_t start = log_start_offset(replica_group_log(partition->group));
    uint64_t high_watermark = replica_high_watermark(partition->group);
    return decided >= start ? decided : start < high_watermark ? start : high_watermark;
}

void partition_hide_forgotten(struct partition *partition)
{
    uint64_t start = (uint64_t)producer_start_offset(partition->producers);
    if (start > 0) {
        replica_raise_start(partition->group, start);
    }
}

/* ---- Gauges ---- */

/* Returns true when a coordinator should have ended the oldest transaction long ago.  Only this
 * broker's clock counts, because producers choose the timestamps of their records. */
static bool has_late_transaction(struct partition *partition)
{
    struct partition_transactions *transactions = &partition->transactions;
    uint64_t now_ns = io_now_ns(partition->shard->loop);
    int64_t offset = producer_open_count(partition->producers) > 0
                         ? producer_stable_offset(partition->producers, INT64_MAX)
                         : -1;
    if (offset != transactions->oldest_offset) {
        transactions->oldest_offset = offset;
        transactions->oldest_since_ns = now_ns;
    }
    uint64_t timeout_ns =
        (uint64_t)partition->shard->config->transaction_max_timeout_ms * NS_PER_MS;
    return offset >= 0 && now_ns - transactions->oldest_since_ns > timeout_ns + timeout_ns / 3;
}

void partition_count_transactions(struct broker_shard *shard)
{
    uint64_t open = 0;
    uint64_t aborted = 0;
    uint64_t late = 0;
    size_t position = 0;
    struct partition *partition;
    while ((partition = map_next(&shard->partitions, &position)) != NULL) {
        if (partition->state != PARTITION_RUNNING) {
            continue;
        }
        bool is_late = has_late_transaction(partition) && partition->leadership.is_leader;
        if (is_late && !partition->transactions.is_late) {
            trace_warn("partition %s-%" PRIu32 ": the transaction at offset %" PRId64
                       " is open beyond transaction_max_timeout_ms and blocks consumers; "
                       "see `flotilla transaction list --blocking`",
                       partition->spec.topic, partition->spec.partition,
                       partition->transactions.oldest_offset);
        }
        partition->transactions.is_late = is_late;
        late += is_late;
        open += partition->leadership.is_leader ? producer_open_count(partition->producers) : 0;
        aborted += producer_aborts(partition->producers)->count;
    }
    counter_set(&shard->stats.partition_open_transactions, open);
    counter_set(&shard->stats.partition_aborted_transactions, aborted);
    counter_set(&shard->stats.partitions_with_late_transactions, late);
}

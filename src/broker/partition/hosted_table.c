/* SPDX-License-Identifier: Apache-2.0
 *
 * hosted_table.c -- see hosted_table.h.
 */
#include "broker/partition/hosted_table.h"

#include "base/assert.h"
#include "broker/partition/partition_state.h"
#include "wire/batch.h"

struct hosted_table *partition_hosted_table(const struct partition *partition)
{
    return partition != NULL && partition->state == PARTITION_RUNNING ? partition->hosted : NULL;
}

uint64_t partition_propose_hosted(struct partition *partition, struct buf *batch)
{
    struct wire_batch head;
    bool is_batch = wire_batch_read(&head, batch->data, batch->length_bytes);
    ensure(is_batch);
    uint32_t count = (uint32_t)head.last_offset_delta + 1;
    uint64_t base_offset = 0;
    if (partition->state != PARTITION_RUNNING ||
        replica_propose(partition->group, batch, batch->data, batch->length_bytes, count,
                        &base_offset) != REPLICA_OK) {
        return 0;
    }
    if (wire_batch_is_transactional(&head)) {
        producer_appended(partition->producers, &head, (int64_t)base_offset);
    }
    return base_offset + count;
}

void partition_read_barrier(const struct partition *partition,
                            void (*done)(void *context, bool is_confirmed), void *context)
{
    require(partition->state == PARTITION_RUNNING);
    replica_read_barrier(partition->group, done, context);
}

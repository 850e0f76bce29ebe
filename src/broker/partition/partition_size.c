/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_size.c -- measures the disk space of the replicas on this broker.
 *
 * Locality: the shard of the partitions.
 */
#include "broker/partition/partition_state.h"

#include "broker/state/broker_shard.h"

bool partition_shows_log(const struct partition *partition)
{
    return partition->state == PARTITION_RUNNING &&
           replica_group_is_running(partition->shard->replicas, partition->spec.group_id);
}

static void measure(struct scatter_item *head)
{
    struct size_item *item = container_of(head, struct size_item, head);
    const struct partition *partition = partition_of_item(head);
    item->is_here = partition != NULL && partition_shows_log(partition);
    item->size_bytes = item->is_here ? log_size_bytes(replica_group_log(partition->group)) : 0;
    scatter_item_done(head);
}

const struct scatter_type size_scatter_type = {.perform_item = measure};

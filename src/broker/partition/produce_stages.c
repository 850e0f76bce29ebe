/* SPDX-License-Identifier: Apache-2.0
 *
 * produce_stages.c -- see produce_stages.h.
 */
#include "broker/partition/produce_stages.h"

#include "base/time_units.h"
#include "broker/state/broker_shard.h"

static const struct log_flush_times *newest_flush(const struct partition *partition)
{
    return log_newest_flush(replica_group_log(partition->group));
}

/* Walks from the newest batch back, so batches that wait long for followers are not visited again.
 */
void produce_stages_note_saved(struct partition *partition, uint64_t saved_offset)
{
    const struct list_node *head = &partition->commits.head;
    for (struct list_node *node = head->previous; node != head; node = node->previous) {
        struct produce_item *item = container_of(node, struct produce_item, node);
        if ((uint64_t)item->last_offset < partition->saved_offset) {
            return;
        }
        if ((uint64_t)item->last_offset < saved_offset) {
            item->flush = *newest_flush(partition);
        }
    }
}

/* The loop reads its clock once a turn, so the end of a stage may seem to precede its beginning. */
static uint64_t between(uint64_t begin_ns, uint64_t end_ns)
{
    return end_ns > begin_ns ? end_ns - begin_ns : 0;
}

/* A batch without the times of a flush became durable in this turn. */
void produce_stages_count(const struct partition *partition, const struct produce_item *item)
{
    const struct log_flush_times *flush =
        item->flush.end_ns != 0 ? &item->flush : newest_flush(partition);
    const uint64_t stages_ns[PRODUCE_STAGES] = {
        [PRODUCE_STAGE_QUEUE] = between(item->received_ns, flush->begin_ns),
        [PRODUCE_STAGE_WRITE] = between(flush->begin_ns + flush->sync_ns, flush->end_ns),
        [PRODUCE_STAGE_FLUSH] = flush->sync_ns,
        [PRODUCE_STAGE_REPLICATION] = between(flush->end_ns, io_now_ns(partition->shard->loop)),
    };
    for (size_t stage = 0; stage < PRODUCE_STAGES; stage++) {
        histogram_record(&partition->shard->stats.produce_stage_us[stage],
                         stages_ns[stage] / NS_PER_US);
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_producers.c -- lists the producers that the replicas here remember, and forgets silent
 * ones.
 *
 * Followers answer too, because `kafka-transactions.sh --broker-id` asks for all replicas of a
 * broker.
 *
 * Locality: the shard of the partitions.
 */
#include "base/time_units.h"
#include "broker/partition/partition_state.h"

#include "broker/state/broker_shard.h"
#include "log/write_age.h"
#include "producer/producer.h"

/* Three times the longest default of delivery.timeout.ms in Java and librdkafka. */
#define EARLY_EXPIRATION_MS 900000

struct dating {
    const struct log *log;
    int64_t wall_ms;
};

static int64_t write_age_ms(void *context, int64_t offset)
{
    const struct dating *dating = context;
    return log_write_age_ms(dating->log, (uint64_t)offset, dating->wall_ms);
}

void partition_count_producers(struct partition *partition)
{
    struct limit_account *account = &partition->shard->producer_memory;
    size_t bytes = producer_table_bytes(partition->producers);
    limit_account_set(account, account->bytes - partition->producer_bytes + bytes);
    partition->producer_bytes = bytes;
}

bool partition_producers_are_many(const struct broker_shard *shard)
{
    return shard->producer_memory.limit != NULL &&
           limit_account_sum(&shard->producer_memory) >= shard->config->producers_bytes_max;
}

void partition_expire_producers(struct partition *partition, int64_t wall_ms)
{
    struct broker_shard *shard = partition->shard;
    struct dating dating = {replica_group_log(partition->group), wall_ms};
    int64_t now_ms = (int64_t)(io_now_ns(shard->loop) / NS_PER_MS);
    producer_expire(partition->producers, now_ms, (int64_t)shard->config->producer_id_expiration_ms,
                    write_age_ms, &dating);
    partition_count_producers(partition);
    if (partition_producers_are_many(shard)) {
        size_t before = producer_count(partition->producers);
        producer_expire(partition->producers, now_ms, EARLY_EXPIRATION_MS, write_age_ms, &dating);
        counter_add(&shard->stats.producers_expired_early,
                    before - producer_count(partition->producers));
        partition_count_producers(partition);
    }
}

/* A replica without a ready leader may lack much of the committed log. */
static enum wire_error check(const struct partition *partition, struct scatter_item *item)
{
    bool follows = partition_shows_log(partition) && partition->leadership.leader != 0 &&
                   partition->leadership.leader != partition->shard->broker_id;
    return follows ? WIRE_ERROR_NONE : partition_leads(partition, item);
}

static void describe(struct scatter_item *head)
{
    struct producers_item *item = container_of(head, struct producers_item, head);
    const struct partition *partition = partition_of_item(head);
    head->error = partition == NULL ? WIRE_ERROR_NOT_LEADER_OR_FOLLOWER : check(partition, head);
    if (head->error == WIRE_ERROR_NONE) {
        item->producers = arena_allocate_array(
            &head->part->arena, producer_count(partition->producers), sizeof *item->producers);
    }
    if (item->producers != NULL) {
        item->producer_count = producer_describe(partition->producers, item->producers);
    }
    scatter_item_done(head);
}

const struct scatter_type producers_scatter_type = {
    .perform_item = describe,
    .refuses_duplicates = true,
};

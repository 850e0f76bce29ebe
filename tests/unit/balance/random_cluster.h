/* SPDX-License-Identifier: Apache-2.0
 *
 * random_cluster.h -- makes inputs for the planner from a seed, for its test and its benchmark.
 */
#ifndef TESTS_UNIT_BALANCE_RANDOM_CLUSTER_H
#define TESTS_UNIT_BALANCE_RANDOM_CLUSTER_H

#include "balance/balance.h"
#include "base/memory.h"
#include "base/prng.h"

struct cluster_shape {
    uint32_t brokers;
    uint32_t used_brokers; /* the others are new and empty */
    uint32_t racks;        /* 0: none */
    uint32_t shards;
    uint32_t partitions;
    uint32_t topic_size_max;
    uint16_t replicas;
};

/* Sizes and loads are skewed: a tenth of the partitions has about half of them. */
static inline struct balance_input random_cluster(struct prng *prng, struct cluster_shape shape)
{
    struct balance_input input = {
        .brokers = memory_allocate_zeroed(shape.brokers * sizeof *input.brokers),
        .broker_count = shape.brokers,
        .partitions = memory_allocate_zeroed(shape.partitions * sizeof *input.partitions),
        .partition_count = shape.partitions,
        .last_goal = BALANCE_COUNT,
    };
    for (uint32_t i = 0; i < shape.brokers; i++) {
        input.brokers[i] =
            (struct balance_broker){.id = i + 1,
                                    .rack = shape.racks > 0 ? 1 + i % shape.racks : 0,
                                    .shard_count = shape.shards};
    }
    uint32_t topic_end = 0;
    for (uint32_t i = 0; i < shape.partitions; i++) {
        struct balance_partition *partition = &input.partitions[i];
        topic_end += i == topic_end ? 1 + (uint32_t)prng_below(prng, shape.topic_size_max) : 0;
        partition->raft_group_id = 1001 + i;
        partition->topic = topic_end;
        partition->bytes = (int64_t)(100000000000 / (20 + prng_below(prng, 1000)));
        partition->load = partition->bytes / 1000;
        uint64_t broker = prng_below(prng, shape.used_brokers);
        while (partition->replicas.count < shape.replicas) {
            partition->replicas.brokers[partition->replicas.count++] =
                (uint16_t)(broker % shape.used_brokers);
            broker += 1 + prng_below(prng, shape.used_brokers / shape.replicas);
        }
    }
    return input;
}

static inline void random_cluster_free(struct balance_input *input)
{
    memory_free(input->brokers);
    memory_free(input->partitions);
}

#endif

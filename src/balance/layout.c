/* SPDX-License-Identifier: Apache-2.0
 *
 * layout.c -- see layout.h.
 */
#include "balance/layout.h"

#include "base/assert.h"
#include "base/memory.h"

#include <stdlib.h>

/* Adds the partition to the brokers' totals, or takes it out with sign -1. */
static void count_in_cluster(struct layout *layout, const struct layout_partition *partition,
                             int32_t sign)
{
    for (enum layer layer = 0; layer < LAYERS; layer++) {
        for (uint32_t i = 0; i < holder_count(partition, layer); i++) {
            struct layout_broker *broker = &layout->brokers[partition->replicas.brokers[i]];
            struct tally *tally = &broker->tallies[layer];
            tally->count += sign;
            tally->shard_counts[layout_shard(broker, partition)] += sign;
            tally->weight += sign * layout_weight(partition, layer);
        }
    }
}

static void count_in_topic(struct layout *layout, const struct layout_partition *partition,
                           int32_t sign)
{
    for (enum layer layer = 0; layer < LAYERS; layer++) {
        for (uint32_t i = 0; i < holder_count(partition, layer); i++) {
            struct layout_broker *broker = &layout->brokers[partition->replicas.brokers[i]];
            broker->tallies[layer].topic_count += sign;
            broker->tallies[layer].topic_shard_counts[layout_shard(broker, partition)] += sign;
        }
    }
}

static int compare_partitions(const void *left, const void *right)
{
    const struct balance_partition *a = ((const struct layout_partition *)left)->given;
    const struct balance_partition *b = ((const struct layout_partition *)right)->given;
    if (a->topic != b->topic) {
        return a->topic < b->topic ? -1 : 1;
    }
    if (a->bytes != b->bytes) {
        return a->bytes > b->bytes ? -1 : 1;
    }
    return (a > b) - (a < b);
}

static void init_broker(struct layout_broker *broker, const struct balance_broker *given)
{
    *broker = (struct layout_broker){
        .given = given,
        .rack = given->rack,
        .shard_count = given->shard_count > 0 ? given->shard_count : 1,
        .is_usable = given->state == BALANCE_BROKER_FIT && !given->is_leaving,
    };
    for (enum layer layer = 0; layer < LAYERS; layer++) {
        struct tally *tally = &broker->tallies[layer];
        tally->shard_counts = memory_allocate_zeroed(sizeof(int32_t) * 2 * broker->shard_count);
        tally->topic_shard_counts = tally->shard_counts + broker->shard_count;
    }
}

static void list_by_rack(struct layout *layout)
{
    uint32_t count = 0;
    layout->by_rack = memory_allocate_zeroed(layout->broker_count * sizeof *layout->by_rack);
    for (uint32_t rack = 0; rack <= layout->broker_count; rack++) {
        for (uint32_t i = 0, first = count; i < layout->broker_count; i++) {
            if (layout->brokers[i].rack == rack) {
                layout->by_rack[count++].broker = i;
                layout->by_rack[first].rack_size++;
            }
        }
    }
    require(count == layout->broker_count);
}

static uint32_t count_running(const struct balance_input *input,
                              const struct balance_replicas *replicas)
{
    uint32_t running = 0;
    for (uint32_t i = 0; i < replicas->count; i++) {
        running += input->brokers[replicas->brokers[i]].state < BALANCE_BROKER_DOWN;
    }
    return running;
}

void layout_init(struct layout *layout, const struct balance_input *input)
{
    *layout = (struct layout){
        .input = input,
        .brokers = memory_allocate(input->broker_count * sizeof *layout->brokers),
        .broker_count = input->broker_count,
        .partitions = memory_allocate(input->partition_count * sizeof *layout->partitions),
    };
    for (uint32_t i = 0; i < input->broker_count; i++) {
        init_broker(&layout->brokers[i], &input->brokers[i]);
        layout->usable_count += layout->brokers[i].is_usable;
    }
    for (uint32_t i = 0; i < input->partition_count; i++) {
        const struct balance_partition *given = &input->partitions[i];
        require(given->replicas.count > 0 && given->bytes >= 0 && given->load >= 0);
        uint16_t shards = (uint16_t)layout->brokers[given->replicas.brokers[0]].shard_count;
        bool has_majority = 2 * count_running(input, &given->replicas) > given->replicas.count;
        layout->partitions[i] = (struct layout_partition){
            .given = given,
            .replicas = given->replicas,
            .topic = given->topic,
            .is_free = !given->is_explicit && !given->is_moving && has_majority,
            .has_majority = has_majority,
            .usual_shard_count = shards,
            .usual_shard = (uint16_t)((given->raft_group_id - 1) % shards),
            .goals = {BALANCE_GOAL_COUNT, BALANCE_GOAL_COUNT},
        };
        count_in_cluster(layout, &layout->partitions[i], 1);
    }
    list_by_rack(layout);
    qsort(layout->partitions, input->partition_count, sizeof *layout->partitions,
          compare_partitions);
    layout->topic = layout->partitions;
}

void layout_free(struct layout *layout)
{
    for (uint32_t i = 0; i < layout->broker_count; i++) {
        memory_free(layout->brokers[i].tallies[LAYER_REPLICAS].shard_counts);
        memory_free(layout->brokers[i].tallies[LAYER_LEADERS].shard_counts);
    }
    memory_free(layout->brokers);
    memory_free(layout->by_rack);
    memory_free(layout->partitions);
}

bool layout_next_topic(struct layout *layout)
{
    const struct layout_partition *end = layout->partitions + layout->input->partition_count;
    for (; layout->topic_size > 0; layout->topic_size--) {
        count_in_topic(layout, layout->topic++, -1);
    }
    if (layout->topic == end) {
        layout->topic = layout->partitions;
        return false;
    }
    for (const struct layout_partition *next = layout->topic;
         next < end && next->topic == layout->topic->topic; next++) {
        count_in_topic(layout, next, 1);
        layout->topic_size++;
    }
    return true;
}

static void count_copy(struct layout *layout, const struct layout_partition *partition,
                       uint32_t broker, int64_t sign)
{
    if (replicas_have(&partition->given->replicas, broker)) {
        layout->brokers[broker].departing_bytes -= sign * partition->given->bytes;
    } else {
        layout->brokers[broker].arriving_bytes += sign * partition->given->bytes;
    }
}

void layout_move(struct layout *layout, enum layer layer, struct layout_partition *partition,
                 uint32_t from, uint32_t to, enum balance_goal goal)
{
    require(replicas_have(&partition->replicas, from));
    require(replicas_have(&partition->replicas, to) == (layer == LAYER_LEADERS));
    count_in_cluster(layout, partition, -1);
    count_in_topic(layout, partition, -1);
    for (uint32_t i = 0; i < partition->replicas.count; i++) {
        uint16_t *broker = &partition->replicas.brokers[i];
        *broker = (uint16_t)(*broker == from ? to : *broker == to ? from : *broker);
    }
    count_in_cluster(layout, partition, 1);
    count_in_topic(layout, partition, 1);
    if (layer == LAYER_REPLICAS) {
        count_copy(layout, partition, from, -1);
        count_copy(layout, partition, to, 1);
    }
    partition->goals[layer] =
        goal < partition->goals[layer] ? (uint8_t)goal : partition->goals[layer];
    layout->move_count++;
}

uint32_t layout_count_in_rack(const struct layout *layout, const struct layout_partition *partition,
                              uint32_t rack)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < partition->replicas.count; i++) {
        count += layout->brokers[partition->replicas.brokers[i]].rack == rack;
    }
    return count;
}

bool layout_keeps_racks(const struct layout *layout, const struct layout_partition *partition,
                        uint32_t from, uint32_t to)
{
    uint32_t left = layout->brokers[from].rack;
    uint32_t entered = layout->brokers[to].rack;
    return left == entered || layout_count_in_rack(layout, partition, entered) <
                                  layout_count_in_rack(layout, partition, left);
}

bool layout_has_room(const struct layout *layout, const struct layout_partition *partition,
                     uint32_t to, int64_t percent)
{
    const struct layout_broker *broker = &layout->brokers[to];
    const struct balance_broker *given = broker->given;
    int64_t free_bytes = given->disk_free_bytes - broker->arriving_bytes - partition->given->bytes;
    return (given->replicas_max == 0 ||
            (uint32_t)broker->tallies[LAYER_REPLICAS].count < given->replicas_max) &&
           (given->disk_total_bytes == 0 ||
            free_bytes >= given->disk_total_bytes / 100 * (100 - percent));
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * layout.h -- the assignment while it is being planned, and what it puts on each broker.
 *
 * Locality: the thread of the plan.
 *
 * Private: for this folder alone.
 */
#ifndef BALANCE_LAYOUT_H
#define BALANCE_LAYOUT_H

#include "balance/balance.h"

#define NO_BROKER UINT32_MAX
/* A move that only evens something out fills no disk beyond this. */
#define DISK_PERCENT_FOR_SPREAD 75

/* The two things that are spread over brokers. */
enum layer { LAYER_REPLICAS, LAYER_LEADERS, LAYERS };

/* The replicas of one broker, or its preferred leaderships. */
struct tally {
    int32_t count;
    int32_t topic_count; /* of the open topic */
    int64_t weight;      /* bytes of replicas; load of leaders */
    int32_t *shard_counts;
    int32_t *topic_shard_counts;
};

struct layout_broker {
    const struct balance_broker *given;
    uint32_t rack;
    uint32_t shard_count;
    bool is_usable; /* fit and not leaving */
    bool is_dead;
    int64_t arriving_bytes;
    int64_t departing_bytes;
    struct tally tallies[LAYERS];
};

struct layout_partition {
    const struct balance_partition *given;
    struct balance_replicas replicas;
    /* Every pass reads these, which would cost a miss of the cache and a division. */
    uint32_t topic;
    bool is_free;               /* has its majority, and is neither explicit nor moving */
    bool has_majority;          /* most of its brokers run */
    uint16_t usual_shard_count; /* of its first leader */
    uint16_t usual_shard;
    uint8_t goals[LAYERS]; /* the most urgent that has moved it; BALANCE_GOAL_COUNT: none */
};

struct layout {
    const struct balance_input *input;
    struct layout_broker *brokers;
    uint32_t broker_count;
    uint32_t usable_count;
    struct rack_place {
        uint32_t broker;
        uint32_t rack_size; /* only at the first broker of a rack */
    } * by_rack;
    struct layout_partition *partitions; /* by topic, the largest of each first */
    struct layout_partition *topic;      /* the partitions of the open topic */
    uint32_t topic_size;
    uint64_t move_count;
};

void layout_init(struct layout *layout, const struct balance_input *input);
void layout_free(struct layout *layout);
/* Opens the next topic.  Returns false after the last one; the next call then begins again. */
bool layout_next_topic(struct layout *layout);

/* Moves a replica of the open topic, or its leadership to another one of its replicas. */
void layout_move(struct layout *layout, enum layer layer, struct layout_partition *partition,
                 uint32_t from, uint32_t to, enum balance_goal goal);

uint32_t layout_count_in_rack(const struct layout *layout, const struct layout_partition *partition,
                              uint32_t rack);
/* Returns true when the move leaves the partition as well spread over racks as it is. */
bool layout_keeps_racks(const struct layout *layout, const struct layout_partition *partition,
                        uint32_t from, uint32_t to);
/* Returns true when the broker can take the replica and its disk stays below this percentage.
 * Departing replicas make no room, because they may leave last. */
bool layout_has_room(const struct layout *layout, const struct layout_partition *partition,
                     uint32_t to, int64_t percent);

static inline bool replicas_have(const struct balance_replicas *replicas, uint32_t broker)
{
    for (uint32_t i = 0; i < replicas->count; i++) {
        if (replicas->brokers[i] == broker) {
            return true;
        }
    }
    return false;
}

static inline uint32_t holder_count(const struct layout_partition *partition, enum layer layer)
{
    return layer == LAYER_REPLICAS ? partition->replicas.count : 1;
}

/* Returns the same shard as replica_shard_of_group(). */
static inline uint32_t layout_shard(const struct layout_broker *broker,
                                    const struct layout_partition *partition)
{
    return broker->shard_count == partition->usual_shard_count
               ? partition->usual_shard
               : (uint32_t)((partition->given->raft_group_id - 1) % broker->shard_count);
}

/* Rounds down, so that nearly empty or idle partitions weigh nothing and are spread by number. */
static inline int64_t layout_weight(const struct layout_partition *partition, enum layer layer)
{
    return layer == LAYER_REPLICAS ? partition->given->bytes & ~0x7fffLL
                                   : partition->given->load & ~0x3ffLL;
}

/* repair.c: the goals up to BALANCE_LEADER_RACK. */
void balance_repair(struct layout *layout);
/* spread.c: the goals from BALANCE_TOPIC on. */
void balance_spread(struct layout *layout, enum layer layer);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * balance.h -- plans which replicas and preferred leaders move to which brokers.
 *
 * The plan is a pure function of the assignment and the brokers' reports.  It pursues the goals of
 * BALANCE_GOALS in their order, and no move harms an earlier goal
 * (docs/internals/design/balance.md).
 *
 * Does no I/O and knows no time.  Locality: any thread.
 */
#ifndef BALANCE_BALANCE_H
#define BALANCE_BALANCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BALANCE_REPLICAS_MAX 15

/* name, word for scripts, reason for people */
#define BALANCE_GOALS(X)                                                                           \
    X(LEAVING, "decommission", "a broker leaves the cluster")                                      \
    X(RACKS, "racks", "too many replicas are in one rack")                                         \
    X(DEAD, "dead_broker", "a broker stays down")                                                  \
    X(DISK, "disk", "a disk is filling up")                                                        \
    X(LEADER_RACK, "leader_rack", "the leader belongs in the preferred rack")                      \
    X(TOPIC, "topic", "the topic is uneven over brokers or shards")                                \
    X(BYTES, "bytes", "brokers hold unequal amounts of data")                                      \
    X(LOAD, "load", "brokers carry unequal traffic")                                               \
    X(COUNT, "count", "brokers hold or lead unequal numbers of partitions")

enum balance_goal {
#define X(name, word, reason) BALANCE_##name,
    BALANCE_GOALS(X)
#undef X
        BALANCE_GOAL_COUNT
};

enum balance_broker_state {
    BALANCE_BROKER_FIT,
    BALANCE_BROKER_UNFIT, /* runs, but gets replicas only from a leaving broker, as the last choice
                           */
    BALANCE_BROKER_RESTARTING, /* runs, but starts, stops or has not reported */
    BALANCE_BROKER_DOWN,
    BALANCE_BROKER_LONG_DOWN, /* dead, unless it is part of an outage */
};

struct balance_broker {
    uint32_t id;
    uint32_t rack;        /* a number up to the number of brokers; 0: none */
    uint32_t shard_count; /* 0: unknown, as the next two */
    uint32_t replicas_max;
    int64_t disk_total_bytes;
    int64_t disk_free_bytes; /* after the running moves, without the reserve */
    enum balance_broker_state state;
    bool is_leaving;
};

/* Positions in the list of brokers; the first is the preferred leader. */
struct balance_replicas {
    uint16_t count;
    uint16_t brokers[BALANCE_REPLICAS_MAX];
};

struct balance_partition {
    uint64_t raft_group_id; /* determines the shard */
    int64_t bytes;          /* of one replica */
    int64_t load;           /* bytes a second from and to clients */
    uint32_t topic;         /* any number that the partitions of one topic share */
    bool is_explicit;       /* an operator has assigned it: moves only off leaving brokers */
    bool is_moving;         /* moves again only off leaving and dead brokers */
    uint16_t successors;    /* a bit for each replica that a move off a leaving broker adds */
    struct balance_replicas replicas; /* the target of a running move */
};

struct balance_input {
    struct balance_broker *brokers;
    uint32_t broker_count;
    struct balance_partition *partitions;
    uint32_t partition_count;
    uint32_t leader_rack; /* 0: none is preferred */
    /* BALANCE_TOPIC and the goals after it go together. */
    enum balance_goal last_goal;
};

struct balance_move {
    uint32_t partition; /* position in the input */
    enum balance_goal goal;
    int64_t bytes; /* to be copied */
    struct balance_replicas target;
};

struct balance_plan {
    struct balance_move *moves; /* by goal; at most one for each partition */
    uint32_t move_count;
    /* The id of a broker that may be back soon, so that nothing is evened out now; 0: none. */
    uint32_t awaited_broker;
};

/* The caller frees plan->moves with memory_free(). */
void balance_plan(const struct balance_input *input, struct balance_plan *plan);

const char *balance_goal_word(enum balance_goal goal);
const char *balance_goal_reason(enum balance_goal goal);

#endif

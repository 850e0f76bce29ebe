/* SPDX-License-Identifier: Apache-2.0
 *
 * lost_brokers.h -- lets groups without a majority continue, after an operator has declared brokers
 * lost.
 *
 * Such groups, the controller group among them, continue with the replicas that are left
 * (raft/recovery.c).  This broker tells the other brokers, and asks the controller to give up the
 * data directories of the lost brokers.  From then on a lost broker that comes back is refused.
 *
 * A second kind of order lets groups whose replicas have lost their votes continue from the newest
 * copy (raft/comparison.c).  It may name no lost broker at all.
 *
 * The operator writes the order into a file in the data directory.  So only a user who may write
 * there can give it, and nobody can over the network.  The broker removes the file before it acts,
 * so it carries out an order once; after a crash in the middle the operator gives it again.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_CONTROLLER_LOST_BROKERS_H
#define BROKER_CONTROLLER_LOST_BROKERS_H

#include "broker/controller/lost_brokers_order.h"
#include "broker/peer/given_up_directories.h"
#include "io/loop.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct broker_shard;

/* Counts the groups of this broker by how an order concerns them.  The result has a line for each.
 */
struct lost_brokers_census {
    uint32_t recoverable; /* lost their majority and continue with the replicas left */
    uint32_t controllers; /* among them: the controller group */
    uint32_t led;         /* lost their majority but still have a leader: unchanged */
    uint32_t whole;       /* still have a majority, which elects a leader when it runs */
    uint32_t voteless;    /* replicas here without a vote: other brokers have to act */
    uint32_t starting;    /* shards that are still starting groups */
    uint32_t recovering;  /* the recovery is in progress */
    uint32_t leaderless;
    uint64_t leaderless_group_id; /* one of them */
    uint32_t awaited_id; /* a member of such a group that neither responds nor is declared lost; 0:
                            none */
    uint32_t gone;       /* partitions of the cluster without any replica left */
};

struct lost_brokers {
    struct broker_shard *shard;
    struct lost_brokers_order order;
    struct lost_brokers_census census;  /* of the result */
    struct lost_brokers_census counted; /* sum over the shards that have responded */
    uint32_t shards_awaited;
    uint32_t works;   /* files being read or written */
    bool has_started; /* all groups of this broker have started */
    bool has_order;
    bool is_given_up; /* the controller has given the directories up */
    bool is_giving_up;
    uint64_t look_again_ns;
    uint64_t deadline_ns; /* of the order */
    struct given_up_keeper keeper;
};

/* Applies an order that another broker got to the groups here. */
void lost_brokers_follow(struct broker_shard *shard, const struct lost_brokers_order *order);

/* To be called several times a second. */
void lost_brokers_pass(struct lost_brokers *lost);
bool lost_brokers_is_idle(const struct lost_brokers *lost);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * missing_votes.h -- logs why groups of this broker have no leader, and how to help.
 *
 * A group needs the votes of a majority.  An operator can start the brokers that do not respond.
 * Brokers that lost their data get their votes back from a leader.  A group without a leader cannot
 * give them back, so an operator has to declare brokers lost (lost_brokers.h).
 *
 * Locality: shard 0, which asks the other shards.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_CONTROLLER_MISSING_VOTES_H
#define BROKER_CONTROLLER_MISSING_VOTES_H

#include <stdbool.h>
#include <stdint.h>

#define MISSING_VOTES_BROKERS_MAX 16

struct broker_shard;

struct missing_votes_brokers {
    uint32_t count;
    uint32_t ids[MISSING_VOTES_BROKERS_MAX]; /* ascending; further brokers are left out */
};

struct missing_votes_census {
    uint32_t groups; /* groups that cannot commit */
    bool has_controller;
    struct missing_votes_brokers voteless; /* lost their data, and their votes with it */
    struct missing_votes_brokers away;     /* do not respond */
};

struct missing_votes {
    struct broker_shard *shard;
    struct missing_votes_census census; /* sum over the shards that have responded */
    uint32_t shards_awaited;
    uint32_t looks; /* consecutive passes that found such groups */
    uint64_t look_again_ns;
};

/* To be called several times a second. */
void missing_votes_pass(struct missing_votes *missing);
bool missing_votes_is_idle(const struct missing_votes *missing);

/* Inserts a broker in order, unless it is there already. */
void missing_votes_add(struct missing_votes_brokers *brokers, uint32_t id);

#endif

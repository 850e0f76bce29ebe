/* SPDX-License-Identifier: Apache-2.0
 *
 * readiness.h -- decides whether this broker is ready, so that the next one may be restarted or
 * lose its disk.
 *
 * Ready means: every shard answers and has the metadata, the controllers have a leader, and the
 * replicas of this broker that are meant to vote can.  A broker that takes tokens has also got
 * keys for them.  Keys that the issuer withdraws later do not count, because all brokers lose them.
 *
 * Locality: the admin thread; asks the shards.
 */
#ifndef ADMIN_MONITOR_READINESS_H
#define ADMIN_MONITOR_READINESS_H

#include "broker/broker.h"
#include "broker/fitness/vote_census.h"

#include <stdbool.h>

struct readiness {
    bool is_ready;
    char waits_for[640]; /* the reason for people; "" when ready */
    bool are_votes_known;
    struct vote_census votes;
};

void readiness_look(struct broker *broker, struct readiness *readiness);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * founding.h -- finds out which brokers found the controller group.  This happens once, before a
 * broker takes part in the group.
 *
 * A broker with an empty data directory is new, or has lost a directory with which it had voted. It
 * must found the group in the first case and must not in the second, but its config is the same in
 * both.  So the list of founders names each broker together with the id of its data directory:
 *
 *  - Only the configured controller with the lowest id makes the list.  This broker does so when
 *    all other configured controllers have responded that they know none, and stores the list
 *    before it tells the others.
 *  - Every other broker asks until a controller has the list, and stores it.
 *  - A broker that is in the list with its present directory founds the group as a voter.  Any
 * other broker joins the group as a learner, and the leader decides on its vote
 * (controller_members.h).
 *
 * So a cluster is founded only while all its configured controllers run.  A broker that lost its
 * directory gets a new directory id, which is not in the list.  If this broker had made the list,
 * the others still have it.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_CONTROLLER_FOUNDING_H
#define BROKER_CONTROLLER_FOUNDING_H

#include "broker/identity/data_directory.h"
#include "broker/state/shard_service.h"

#include <stdbool.h>
#include <stdint.h>

struct founding;

extern const struct shard_service founding_service;

/* Calls done once, perhaps at once, when the founders are known and durable.  Does not call it
 * after the service has stopped. */
void founding_start(struct founding *founding, void (*done)(void *context), void *context);

/* Returns the number of founders, which are durable; 0: not known yet. */
uint32_t founding_founders(const struct founding *founding,
                           const struct data_directory_founder **founders);
/* Returns true when this broker is a founder with its present data directory. */
bool founding_is_founder(const struct founding *founding);

/* The broker's links wait for its origin (peer/peer_origin.h).  A start therefore reports the
 * registrations in the controller log in order, and then that it can read no more. */
void founding_note_registration(struct founding *founding, const struct cluster_broker *broker,
                                const struct uuid *founding_id);
void founding_note_end_of_log(struct founding *founding);
void founding_note_applied_registration(struct founding *founding);

/* ---- The rule ---- */

/* The response of another configured controller. */
struct founding_response {
    uint32_t broker_id;
    bool has_responded; /* it knows no founders */
    bool is_agreed;     /* its config names the same controllers */
    struct uuid directory_id;
};

/* Makes the list of founders if own_id may do so.  others are all other configured controllers.
 * Returns the number of founders, or 0. */
uint32_t founding_decide(uint32_t own_id, const struct uuid *own_directory_id,
                         const struct founding_response *others, uint32_t other_count,
                         struct data_directory_founder *founders);

#endif

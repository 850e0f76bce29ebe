/* SPDX-License-Identifier: Apache-2.0
 *
 * fake_controller.h -- replaces the controller for tests of Kafka requests.  It applies proposals
 * to the shard's own metadata, and starts groups when the test wants it.
 */
#ifndef TESTS_FAKE_CONTROLLER_H
#define TESTS_FAKE_CONTROLLER_H

#include "replica/replica.h"

#include <stdbool.h>
#include <stdint.h>

/* Sets whether this broker is the controller leader.  It is at first. */
void fake_controller_lead(bool is_leader);
/* Lets no majority confirm the leadership, as for a leader that does not know its successor yet. */
void fake_controller_replace_unheard(bool is_replaced);
/* Sets the view that controller_view() returns while this broker leads. */
void fake_controller_set_view(const struct replica_group_view *view);
/* Lets Start/Stop flows succeed at once (the default), or wait for fake_controller_finish(). */
void fake_controller_hold_groups(bool hold);
/* Ends the waiting flows, in time or with a timeout. */
void fake_controller_finish(bool in_time);
/* Counts since the last call. */
uint32_t fake_controller_groups_started(void);
uint32_t fake_controller_groups_stopped(void);
/* Lets other brokers apply committed records at once (the default), or only after hold ends. */
void fake_controller_hold_metadata(bool hold);
/* Sets which of the brokers 1 to 3 are live; all at first. */
void fake_broker_set_live(uint32_t broker_id, bool is_live);
/* Returns the number of requested transfers of leadership since the last call, and the last of
 * them. */
uint32_t fake_controller_transfers(uint64_t *raft_group_id, uint32_t *leader,
                                   uint32_t *to_broker_id);
/* Returns the number of forwarded requests.  Each runs the handler of its type on this shard. */
uint32_t fake_controller_forwarded(void);

#endif

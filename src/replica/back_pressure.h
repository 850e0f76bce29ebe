/* SPDX-License-Identifier: Apache-2.0
 *
 * back_pressure.h -- keeps the unflushed bytes of a broker within their limit, whoever sends them.
 *
 * The windows that a broker tells its leaders add up to half of the limit.  Proposals wait from
 * three quarters on.  At the limit followers drop data, which happens only with leaders that know
 * no windows, or that begin to send at the same moment.  A shard that has nothing to flush always
 * takes one more batch, so no shard starves or has to be woken by another.
 *
 * Locality: the shard.
 *
 * Private: for this folder alone.
 */
#ifndef REPLICA_BACK_PRESSURE_H
#define REPLICA_BACK_PRESSURE_H

#include "replica/manager.h"

void back_pressure_begin(struct replica_manager *manager);
/* Updates the manager's accounts after the submit of a turn, and wakes the groups that wait. */
void back_pressure_end_turn(struct replica_manager *manager);
void back_pressure_appended(struct replica_group *group, uint64_t bytes);

/* After false, the group's applier hears proposable() when there is room. */
bool back_pressure_admits_proposal(struct replica_group *group);
/* Returns true while followers take no data, for lack of memory or disk space. */
bool back_pressure_refuses_data(const struct replica_manager *manager);

/* Returns true when the batches after this index are uncommitted, and a control entry waits behind
 * them.  The entry may free the full disks, and cannot commit unless a full follower takes them.
 */
bool back_pressure_holds_up_control(const struct replica_group *group, uint64_t index);
/* Returns true when a follower with a full disk has taken the bytes from its reserve. */
bool back_pressure_take_reserve(struct replica_manager *manager, uint64_t bytes);

/* Returns true for a group whose data is small, and needed by everything else. */
bool back_pressure_spares_group(const struct replica_group *group);
/* Returns true for a transaction marker, for which retention waits. */
bool back_pressure_spares_batch(const struct buf_slice *payload);
/* Returns true for a snapshot of the controller, or a small one: its install frees the whole log of
 * a follower that retention has overtaken. */
bool back_pressure_spares_snapshot(const struct replica_group *group,
                                   const struct replica_snapshot_place *place);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * repair.h -- replaces damaged replicas, those of partitions and that of the controller group.
 *
 * The group removes the damaged replica, its broker moves the data aside, and an empty replica
 * joins in its place and is filled by the others:
 *
 *     broker of the damaged replica --(WithdrawReplica)--> leader: removes it from the members
 *                                   <--(WithdrawReplica, IsOut)-- when that is committed
 *     quarantine (replica/quarantine.c), start, readmission as after the loss of a disk
 *
 * The leader of a partition agrees only while all other replicas are voters, answer, have caught up
 * and are a majority of the assigned ones.  The controller leader agrees while the other voters
 * have a majority that responds.  So a group replaces one replica at a time, and never its only
 * one. Otherwise the damaged replica stays as it is, and its broker asks again.
 *
 * A diverged replica (replica/diverged.h) is moved aside at once.  Its group has no use for its
 * log, and often has no majority to remove it.  The empty replica then takes part in a recovery.
 *
 * Locality: the shard of the group.
 */
#ifndef BROKER_RECONCILE_REPAIR_H
#define BROKER_RECONCILE_REPAIR_H

#include "broker/state/shard_service.h"

#include <stdbool.h>
#include <stdint.h>

struct cluster_topic;
struct repairs;

/* A WithdrawReplica request, as another broker sent it. */
struct repair_message {
    uint64_t raft_group_id;
    int64_t number; /* the number that the damaged replica's broker chose; the leader repeats it */
    uint32_t from;  /* broker id */
    bool is_out;    /* from the leader: the damaged replica is no member any more */
};

/* Also looks after the controller group's replica.  Is idle when no replica is being moved aside.
 */
extern const struct shard_service repair_service;

/* Takes the next step for the partition's replica here if it is damaged.  Returns true when it is,
 * and the caller must not start it. */
bool repairs_attend(struct repairs *repairs, const struct cluster_topic *topic, uint32_t partition);

/* Returns true when a damaged replica has led its group since the last call.  Another pass is then
 * due soon, before the leadership comes back to the replica. */
bool repairs_gave_up_leadership(struct repairs *repairs);

void repairs_take(struct repairs *repairs, const struct repair_message *message);

#endif

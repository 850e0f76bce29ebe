/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_applier.h -- holds the state of the controller group on this broker, which
 * controller.c and controller_applier.c share.
 *
 * Locality: shard 0.
 *
 * Private: other folders use controller.h.
 */
#ifndef BROKER_CONTROLLER_CONTROLLER_APPLIER_H
#define BROKER_CONTROLLER_CONTROLLER_APPLIER_H

#include "base/list.h"
#include "broker/controller/controller.h"
#include "broker/controller/controller_addresses.h"
#include "broker/state/shard_service.h"
#include "replica/replica.h"

/* A metadata record that waits to be committed. */
struct controller_proposal {
    struct list_node node; /* in one of the controller's lists */
    struct buf *value;     /* the record; NULL once proposed */
    uint64_t base_offset;
    enum wire_error error; /* for proposals in ->refused */
    void (*done)(void *context, enum wire_error error, const struct cluster_change *change);
    void *context;
};

struct controller {
    struct applier applier;
    struct broker_shard *shard;
    struct replica_group *group; /* NULL: not started yet, or failed */
    struct applier_leadership leadership;
    uint64_t published_index;          /* the shards' metadata has the entries up to this one */
    struct cluster_metadata *replayed; /* the replica's state while that is older; else NULL */
    bool must_skip_ids;                /* before any other proposal of this leadership */
    bool has_skipped_ids;              /* this process has applied a skip as the leader */
    bool is_applying;      /* inside controller_apply(): new proposals go to ->deferred */
    struct list deferred;  /* proposed at the end of the turn */
    struct list proposals; /* proposed, ascending by base_offset */
    struct list refused;   /* completed at the end of the turn */
    struct io_turn_hook hook;
    struct controller_addresses addresses;
};

extern const struct applier_type controller_applier_type;

/* Completes all proposals of the list with the error; NONE stands for the error of each proposal.
 */
void controller_fail_proposals(struct list *proposals, enum wire_error error);

/* Starts group 1 on this broker as soon as its founders are known.  A founder starts as a voter;
 * any other broker joins with an empty replica. */
extern const struct shard_service controller_service;

#endif

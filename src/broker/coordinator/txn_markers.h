/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_markers.h -- brings the markers of a coordinator's decided transactions to their partitions.
 *
 * A marker is sent until its partition has committed it, or the metadata proves the partition
 * deleted.  Progress is not stored: a new coordinator sends all markers again.
 *
 * Locality: the shard of the coordinator.
 *
 * Private: only the coordinator sends markers.
 */
#ifndef BROKER_COORDINATOR_TXN_MARKERS_H
#define BROKER_COORDINATOR_TXN_MARKERS_H

#include "base/list.h"
#include "txn/txn.h"

struct broker_shard;

struct txn_markers {
    struct broker_shard *shard;
    struct list endings;
    int64_t serial; /* of the newest transaction (wire/marker.h) */
    void (*written)(struct txn_markers *markers, struct wire_string id);
};

void txn_markers_init(struct txn_markers *markers, struct broker_shard *shard,
                      void (*written)(struct txn_markers *markers, struct wire_string id));
/* Borrows id and state until written, which is never called from inside this function. */
void txn_markers_write(struct txn_markers *markers, struct wire_string id, const txn_state *state,
                       int32_t coordinator_epoch);
/* Stops sending, without calling written. */
void txn_markers_cancel(struct txn_markers *markers);

#endif

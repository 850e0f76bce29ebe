/* SPDX-License-Identifier: Apache-2.0
 *
 * registry_coordinator.h -- the state machine of _schemas (registry/table.h).
 *
 * A write is answered after its commit.  Every other answer waits until the leadership is
 * confirmed, because a replaced leader may lack an id that its successor has given.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_COORDINATOR_REGISTRY_COORDINATOR_H
#define BROKER_COORDINATOR_REGISTRY_COORDINATOR_H

#include "base/list.h"
#include "broker/coordinator/coordinator_item.h"

/* The item of registry_operation, whose body is a call_registry_request.  With the error
 * REQUEST_TIMED_OUT a write may have happened; with any other error it has not. */
struct registry_item {
    struct coordinator_call call;
    struct buf *response; /* may be set with an error too; the handler releases it */
    /* Private: */
    struct list_node node;
};

extern const struct coordinator_operation registry_operation;

#endif

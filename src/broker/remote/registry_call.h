/* SPDX-License-Identifier: Apache-2.0
 *
 * registry_call.h -- sends one CallRegistry (registry/registry.h) to the leader of _schemas, and
 * has that topic created when it is missing.
 *
 * Locality: any shard.  The call travels by way of shard 0 (call/peer_call.h).
 */
#ifndef BROKER_REMOTE_REGISTRY_CALL_H
#define BROKER_REMOTE_REGISTRY_CALL_H

#include "registry/registry.h"

struct broker_shard;

/* Encodes the request at once.  Calls done once on this shard, never from inside this function, and
 * within about 20 seconds; the response is borrowed.  Its error_code is one of:
 *
 *   NONE                        the leader has answered, with a code
 *   COORDINATOR_NOT_AVAILABLE   nothing has happened; try again soon
 *   REQUEST_TIMED_OUT           the same, but a write may have happened
 *   POLICY_VIOLATION            the cluster has no registry until an operator acts; see message */
void registry_call(struct broker_shard *shard, const struct call_registry_request *request,
                   void (*done)(void *context, const struct call_registry_response *response),
                   void *context);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * fault_dispatch.h -- runs a request while the shard has rules of fault injection: refuses it,
 * closes its connection, or holds its response back.  fault/request_faults.h chooses the rules.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_FAULT_DISPATCH_H
#define BROKER_API_FAULT_DISPATCH_H

struct request;

/* Takes the place of the call of the handler. */
void fault_dispatch(struct request *request);

#endif

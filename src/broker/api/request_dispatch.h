/* SPDX-License-Identifier: Apache-2.0
 *
 * request_dispatch.h -- runs a request on this broker or forwards it to the controller leader.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_REQUEST_DISPATCH_H
#define BROKER_API_REQUEST_DISPATCH_H

struct request;

/* Runs the handler of the request.  Forwards a metadata write to the controller leader, unless this
 * broker is it, and returns the leader's response to the client.  After a start, a request
 * that depends on ACLs first waits for them; after ten seconds its connection is closed. */
void request_dispatch(struct request *request);

#endif

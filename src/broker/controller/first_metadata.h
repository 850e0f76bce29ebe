/* SPDX-License-Identifier: Apache-2.0
 *
 * first_metadata.h -- delays requests about the cluster until this broker knows its cluster.
 *
 * A broker of a new cluster accepts clients some tenths of a second before the first registration
 * is committed.  A client that gets an empty list of brokers then has no broker left to ask, and
 * many clients wait until their request times out.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_CONTROLLER_FIRST_METADATA_H
#define BROKER_CONTROLLER_FIRST_METADATA_H

struct request;

/* Calls serve(request, body) when this broker can name a controller and itself, normally at once.
 * Drops the request after ten seconds, so that its client asks another broker. */
void first_metadata_await(struct request *request, void *body,
                          void (*serve)(struct request *request, void *body));

#endif

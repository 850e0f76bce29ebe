/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_notify.h -- sends a request that has no response to a broker, which may be this one.
 *
 * The request goes over this shard's link (peer/peer_link.h), so transactions and queues need not
 * pass through shard 0 as calls do.  It gets lost while the link is down.  A request to this broker
 * goes straight to its handler.
 *
 * Locality: any shard.
 */
#ifndef BROKER_CALL_PEER_NOTIFY_H
#define BROKER_CALL_PEER_NOTIFY_H

#include "broker/peer/peer_request_frame.h"

/* Takes over a request that peer_request_frame_begin() has started. */
void peer_notify_written(struct broker_shard *shard, uint32_t broker_id,
                         struct wire_writer *writer);

/* type and encode are those of the request's schema: APPEND_BATCH_TYPE and
 * append_batch_request_encode. */
#define peer_notify(shard, broker_id, type, version, encode, message)                              \
    do {                                                                                           \
        struct wire_writer peer_notify_writer;                                                     \
        peer_request_frame_begin(&peer_notify_writer, (type), 0);                                  \
        peer_request_frame_set_version(&peer_notify_writer, (version));                            \
        encode((message), (version), &peer_notify_writer);                                         \
        peer_notify_written((shard), (broker_id), &peer_notify_writer);                            \
    } while (0)

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_request_frame.h -- the bytes of a request between brokers: size, classic request header
 * and body; and the counting of requests for the metrics.
 *
 * Locality: any thread; counting on the shard that has sent the request.
 */
#ifndef BROKER_PEER_PEER_REQUEST_FRAME_H
#define BROKER_PEER_PEER_REQUEST_FRAME_H

#include "io/stream.h"
#include "wire/cursor.h"
#include "wire/writer.h"

#include <stdbool.h>
#include <stdint.h>

#define PEER_REQUEST_HEAD_BYTES 14 /* size, type, version, correlation id, and a null client id */

struct broker_shard;

/* Starts a request: writes the header, behind which the caller writes the body. */
void peer_request_frame_begin(struct wire_writer *writer, int16_t type, int32_t correlation_id);
/* The same with a client id, which only PeerHello has. */
void peer_request_frame_begin_as(struct wire_writer *writer, int16_t type, int32_t correlation_id,
                                 struct wire_string client_id);
/* Changes the version in the header, which is 0 at first. */
void peer_request_frame_set_version(struct wire_writer *writer, int16_t version);
/* Completes the size field and returns the frame, whose reference the caller owns. */
struct buf *peer_request_frame_take(struct wire_writer *writer);
/* Completes the frame and queues it on the stream. */
void peer_request_frame_send(struct wire_writer *writer, struct io_stream *stream);
int16_t peer_request_frame_type(const struct buf *frame);
int16_t peer_request_frame_version(const struct buf *frame);

/* Counts a request that was answered or has failed.  sent_ns: the time of sending (io_clock_ns());
 * 0: the request has no response. */
void peer_request_count(struct broker_shard *shard, int16_t type, bool succeeded, uint64_t sent_ns);

#endif

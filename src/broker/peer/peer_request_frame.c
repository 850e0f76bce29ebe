/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_request_frame.c -- see peer_request_frame.h.
 */
#include "broker/peer/peer_request_frame.h"

#include "base/assert.h"
#include "broker/state/broker_shard.h"
#include "wire/field.h"

#define FRAME_BYTES_TYPICAL 256
#define TYPE_POSITION 4
#define VERSION_POSITION 6

void peer_request_frame_begin_as(struct wire_writer *writer, int16_t type, int32_t correlation_id,
                                 struct wire_string client_id)
{
    wire_writer_init(writer, FRAME_BYTES_TYPICAL);
    wire_write_int32(writer, 0); /* the size, written at the end */
    wire_write_int16(writer, type);
    wire_write_int16(writer, 0); /* version */
    wire_write_int32(writer, correlation_id);
    wire_write_string(writer, false, true, client_id);
}

void peer_request_frame_begin(struct wire_writer *writer, int16_t type, int32_t correlation_id)
{
    peer_request_frame_begin_as(writer, type, correlation_id, (struct wire_string){NULL, -1});
}

void peer_request_frame_set_version(struct wire_writer *writer, int16_t version)
{
    require(version >= 0 && wire_writer_length(writer) >= VERSION_POSITION + sizeof version);
    writer->buf->data[VERSION_POSITION] = (uint8_t)(version >> 8);
    writer->buf->data[VERSION_POSITION + 1] = (uint8_t)version;
}

struct buf *peer_request_frame_take(struct wire_writer *writer)
{
    size_t length = wire_writer_length(writer);
    require(length >= PEER_REQUEST_HEAD_BYTES && length - 4 <= INT32_MAX);
    wire_patch_int32(writer, 0, (int32_t)(length - 4));
    return wire_writer_take(writer);
}

void peer_request_frame_send(struct wire_writer *writer, struct io_stream *stream)
{
    struct buf *frame = peer_request_frame_take(writer);
    io_stream_send(stream, (struct buf_slice){frame, frame->data, frame->length_bytes});
    buf_release(frame);
}

int16_t peer_request_frame_type(const struct buf *frame)
{
    return (int16_t)(frame->data[TYPE_POSITION] << 8 | frame->data[TYPE_POSITION + 1]);
}

int16_t peer_request_frame_version(const struct buf *frame)
{
    return (int16_t)(frame->data[VERSION_POSITION] << 8 | frame->data[VERSION_POSITION + 1]);
}

void peer_request_count(struct broker_shard *shard, int16_t type, bool succeeded, uint64_t sent_ns)
{
    require(type >= REQUEST_FIRST_PEER_TYPE && type < REQUEST_TYPES_END);
    struct broker_peer_request_stats *stats =
        &shard->stats.inter_broker_requests[type - REQUEST_FIRST_PEER_TYPE];
    counter_add(succeeded ? &stats->succeeded : &stats->failed, 1);
    if (sent_ns != 0) {
        histogram_record(&stats->duration_us, (io_clock_ns(shard->loop) - sent_ns) / 1000);
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_exchange.c -- see kafka_exchange.h.
 */
#include "cli/client/kafka_exchange.h"

#include "base/big_endian.h"
#include "wire/request_types.h"

#include <string.h>

#define CORRELATION_ID 1
#define RESPONSE_BYTES_MAX (64U << 20)
#define FETCH_RESPONSE_BYTES_MAX (1024U << 20) /* a broker sends the first batch at any size */
#define DECODED_BYTES_MAX (256U << 20)

static bool is_flexible(int16_t type)
{
    return type != SASL_HANDSHAKE_TYPE && type != OFFSET_DELETE_TYPE;
}

void kafka_body_free(struct wire_writer *writer)
{
    explicit_bzero(writer->buf->data, wire_writer_length(writer));
    wire_writer_free(writer);
}

static const char *client_id = "flotilla";

void kafka_exchange_use_client_id(const char *id)
{
    client_id = id;
}

/* Sends a frame that ends with the bytes of the body, and the body's splices in their places. */
static bool send_pieces(struct channel *channel, const struct wire_writer *frame,
                        const struct wire_writer *body)
{
    size_t head_bytes = wire_writer_length(frame) - wire_writer_length(body);
    size_t sent = 0;
    for (size_t i = 0; i < body->splice_count; i++) {
        const struct wire_splice *splice = &body->splices[i];
        size_t end = head_bytes + splice->position;
        if (!channel_send(channel, frame->buf->data + sent, end - sent) ||
            !channel_send(channel, splice->payload, splice->length)) {
            return false;
        }
        sent = end;
    }
    return channel_send(channel, frame->buf->data + sent, wire_writer_length(frame) - sent);
}

bool kafka_send(struct channel *channel, int16_t type, int16_t version, struct wire_writer *body)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 64 + wire_writer_length(body));
    wire_write_int32(&writer, 0); /* the size, written at the end */
    wire_write_int16(&writer, type);
    wire_write_int16(&writer, version);
    wire_write_int32(&writer, CORRELATION_ID);
    wire_write_int16(&writer, (int16_t)strlen(client_id));
    wire_write_raw(&writer, client_id, strlen(client_id));
    if (is_flexible(type)) {
        wire_write_int8(&writer, 0); /* no tagged fields */
    }
    wire_write_raw(&writer, body->buf->data, wire_writer_length(body));
    wire_patch_int32(&writer, 0, (int32_t)(wire_writer_length(&writer) + body->spliced_bytes - 4));
    bool is_sent = send_pieces(channel, &writer, body);
    kafka_body_free(body);
    kafka_body_free(&writer);
    return is_sent;
}

/* Returns the next frame, or NULL with the channel's error. */
static struct buf *receive_frame(struct channel *channel, uint32_t bytes_max)
{
    uint8_t size[4];
    if (!channel_await(channel) || !channel_receive(channel, size, sizeof size)) {
        return NULL;
    }
    uint32_t length = (uint32_t)big_endian_get(size, sizeof size);
    if (length > bytes_max) {
        channel_fail(channel, CHANNEL_BROKEN,
                     "the answer is larger than %u MiB, or not Kafka's protocol", bytes_max >> 20);
        return NULL;
    }
    struct buf *frame = buf_new(length);
    frame->length_bytes = length;
    if (!channel_receive(channel, frame->data, length)) {
        buf_release(frame);
        return NULL;
    }
    return frame;
}

static bool read_head(struct kafka_response *response, int16_t type)
{
    arena_init(&response->arena, DECODED_BYTES_MAX);
    wire_cursor_init(&response->cursor, response->frame->data, response->frame->length_bytes,
                     &response->arena);
    int32_t correlation_id = wire_read_int32(&response->cursor);
    bool has_tags = is_flexible(type) && type != API_VERSIONS_TYPE;
    uint32_t tagged_fields = has_tags ? wire_read_unsigned_varint(&response->cursor) : 0;
    return response->cursor.error == NULL && correlation_id == CORRELATION_ID && tagged_fields == 0;
}

bool kafka_receive(struct channel *channel, int16_t type, struct kafka_response *response)
{
    response->frame =
        receive_frame(channel, type == FETCH_TYPE ? FETCH_RESPONSE_BYTES_MAX : RESPONSE_BYTES_MAX);
    if (response->frame == NULL) {
        return false;
    }
    if (!read_head(response, type)) {
        kafka_response_free(response);
        return channel_fail(channel, CHANNEL_BROKEN, KAFKA_RESPONSE_UNREADABLE);
    }
    return true;
}

bool kafka_exchange(struct channel *channel, int16_t type, int16_t version,
                    struct wire_writer *body, struct kafka_response *response)
{
    response->frame = NULL;
    return kafka_send(channel, type, version, body) && kafka_receive(channel, type, response);
}

void kafka_response_free(struct kafka_response *response)
{
    if (response->frame != NULL) {
        arena_free(&response->arena);
        buf_release(response->frame);
        response->frame = NULL;
    }
}

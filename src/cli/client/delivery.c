/* SPDX-License-Identifier: Apache-2.0
 *
 * delivery.c -- see delivery.h.
 */
#include "cli/client/delivery.h"

#include "cli/client/direct_producer.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <stdio.h>
#include <string.h>

#define QUEUED_BYTES_MAX (32U << 20)
#define HEADER_BYTES 64 /* the client's memory for a header, beside key and value */
#define POLL_MS 100
#define QUIET_COUNT 100 /* fewer messages may be typed by hand, and show no progress */

/* Counts a failed message.  A fatal error, such as a denied producer id, fails all messages with a
 * code that hides the cause. */
static void note_failure(struct delivery *delivery, const char *topic, rd_kafka_resp_err_t error)
{
    if (delivery->failed++ > 0) {
        return;
    }
    delivery->is_too_large = error == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE;
    if (error == RD_KAFKA_RESP_ERR_INVALID_RECORD) {
        snprintf(delivery->invalid_topic, sizeof delivery->invalid_topic, "%s", topic);
    }
    rd_kafka_resp_err_t fatal =
        rd_kafka_fatal_error(delivery->client, delivery->first_error, sizeof delivery->first_error);
    if (fatal == RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED) {
        snprintf(delivery->first_error, sizeof delivery->first_error,
                 "you are not authorized to write to any topic");
    } else if (fatal == RD_KAFKA_RESP_ERR_NO_ERROR) {
        snprintf(delivery->first_error, sizeof delivery->first_error, "%s", tool_error_text(error));
    }
}

static void on_delivery(rd_kafka_t *client, const rd_kafka_message_t *message, void *context)
{
    (void)client;
    (void)context;
    struct delivery *delivery = message->_private;
    if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        delivery->acknowledged++;
    } else {
        note_failure(delivery, rd_kafka_topic_name(message->rkt), message->err);
    }
    if ((delivery->acknowledged + delivery->failed) % QUIET_COUNT == 0) {
        progress_show("%s acknowledged, %lld failed", units_count(delivery->acknowledged).text,
                      delivery->failed);
    }
}

bool delivery_begin(struct delivery *delivery, const struct tool_options *options, const char *acks,
                    const char *codec)
{
    char timeout[16];
    snprintf(timeout, sizeof timeout, "%d", options->timeout_ms);
    /* clang-format off */
    const char *const set[] = {
        "acks", acks,
        "compression.type", codec,
        "enable.idempotence", strcmp(acks, "all") == 0 ? "true" : "false",
        "message.timeout.ms", timeout,
        "partitioner", options->partitioner == PARTITIONER_MURMUR2 ? "murmur2_random" : NULL,
        "message.max.bytes", "100000000", /* the topic decides; batches stay at 1 MB */
        NULL};
    /* clang-format on */
    *delivery =
        (struct delivery){.client = tool_client(options, RD_KAFKA_PRODUCER, set, on_delivery)};
    delivery->direct = delivery->client != NULL ? direct_producer_new(options, codec) : NULL;
    return delivery->client != NULL;
}

static rd_kafka_resp_err_t queue(struct delivery *delivery, const struct message *message,
                                 rd_kafka_headers_t *headers)
{
    return rd_kafka_producev(
        delivery->client, RD_KAFKA_V_TOPIC(message->topic),
        RD_KAFKA_V_PARTITION(message->partition), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
        RD_KAFKA_V_KEY(message->key.data, message->key.length),
        RD_KAFKA_V_VALUE((void *)message->value.data, message->value.length),
        RD_KAFKA_V_TIMESTAMP((message->timestamp_ms != MESSAGE_NOW ? message->timestamp_ms : 0)),
        RD_KAFKA_V_HEADERS(headers), RD_KAFKA_V_OPAQUE(delivery), RD_KAFKA_V_END);
}

/* Every message times out, so the wait ends. */
static void await_queue(struct delivery *delivery)
{
    while (delivery->acknowledged + delivery->failed < delivery->sent) {
        rd_kafka_poll(delivery->client, POLL_MS);
    }
    delivery->queued_bytes = 0;
}

/* All messages without an outcome are those of the direct producer. */
static void fail_direct(struct delivery *delivery)
{
    if (delivery->failed == 0) {
        snprintf(delivery->first_error, sizeof delivery->first_error,
                 "a record with the timestamp 0 has failed");
    }
    delivery->failed = delivery->sent - delivery->acknowledged;
}

/* One way is emptied before the other takes a message, which keeps the order. */
static void choose_way(struct delivery *delivery, bool is_direct)
{
    if (is_direct && !delivery->is_direct) {
        await_queue(delivery);
    } else if (!is_direct && delivery->is_direct &&
               !direct_producer_flush(delivery->direct, &delivery->acknowledged)) {
        fail_direct(delivery);
    }
    delivery->is_direct = is_direct;
}

static void send_queued(struct delivery *delivery, const struct message *message)
{
    rd_kafka_headers_t *headers =
        message->header_count > 0 ? rd_kafka_headers_new(message->header_count) : NULL;
    rd_kafka_resp_err_t error;
    for (size_t i = 0; i < message->header_count; i++) {
        const struct message_header *header = &message->headers[i];
        rd_kafka_header_add(headers, header->key.data, (ssize_t)header->key.length,
                            header->value.data, (ssize_t)header->value.length);
        delivery->queued_bytes += HEADER_BYTES + header->key.length + header->value.length;
    }
    delivery->queued_bytes += message->key.length + message->value.length;
    while ((error = queue(delivery, message, headers)) == RD_KAFKA_RESP_ERR__QUEUE_FULL) {
        rd_kafka_poll(delivery->client, POLL_MS);
    }
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR) {
        note_failure(delivery, message->topic, error);
        if (headers != NULL) {
            rd_kafka_headers_destroy(headers);
        }
    }
    rd_kafka_poll(delivery->client, 0);
    if (delivery->queued_bytes > QUEUED_BYTES_MAX) { /* the client's own limit counts only values */
        await_queue(delivery);
    }
}

void delivery_send(struct delivery *delivery, const struct message *message)
{
    choose_way(delivery, message->timestamp_ms == 0);
    delivery->sent++;
    delivery->lacks_keys = delivery->lacks_keys || message->key.data == NULL;
    if (!delivery->is_direct) {
        send_queued(delivery, message);
    } else if (!direct_producer_add(delivery->direct, message, &delivery->acknowledged)) {
        fail_direct(delivery);
    }
}

void delivery_end(struct delivery *delivery, int timeout_ms)
{
    choose_way(delivery, false);
    direct_producer_free(delivery->direct);
    rd_kafka_flush(delivery->client, timeout_ms);
    rd_kafka_destroy(delivery->client);
    progress_end();
}

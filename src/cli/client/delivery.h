/* SPDX-License-Identifier: Apache-2.0
 *
 * delivery.h -- sends messages with bounded memory, and counts their acknowledgements.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_DELIVERY_H
#define CLI_CLIENT_DELIVERY_H

#include "cli/client/kafka_client.h"
#include "cli/tool/message.h"

struct delivery {
    rd_kafka_t *client;
    struct direct_producer *direct; /* for the timestamp 0 */
    bool is_direct;                 /* the last message went there */
    long long sent;
    long long acknowledged;
    long long failed;
    size_t queued_bytes; /* since the client's queue was last empty */
    char first_error[256];
    char invalid_topic[256]; /* of the first error, if that was INVALID_RECORD */
    bool is_too_large;       /* the first error was MESSAGE_TOO_LARGE */
    bool lacks_keys;         /* some message had none */
};

/* Returns false after a message.  The delivery must stay at its place until its end. */
bool delivery_begin(struct delivery *delivery, const struct tool_options *options, const char *acks,
                    const char *codec);
/* Copies and queues a message, and waits while the queue is full. */
void delivery_send(struct delivery *delivery, const struct message *message);
/* Waits for the outcome of all messages. */
void delivery_end(struct delivery *delivery, int timeout_ms);

#endif

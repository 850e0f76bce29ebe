/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_exchange.h -- one Kafka request and its response on an open channel.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_KAFKA_EXCHANGE_H
#define CLI_CLIENT_KAFKA_EXCHANGE_H

#include "base/arena.h"
#include "base/buf.h"
#include "cli/client/channel.h"
#include "wire/cursor.h"
#include "wire/writer.h"

/* The message for a response that breaks the protocol. */
#define KAFKA_RESPONSE_UNREADABLE                                                                  \
    "the broker sent an answer that this tool cannot read: use the tool of the broker's build"

struct kafka_response {
    struct buf *frame;
    struct arena arena;        /* memory of the decoded response */
    struct wire_cursor cursor; /* at the beginning of the body */
};

/* Sends the request and waits for the response, which the caller frees.  The version must be a
 * flexible one, except for SaslHandshake and OffsetDelete, which have none.  Takes over the
 * contents of the body. Returns false with the channel's error. */
bool kafka_exchange(struct channel *channel, int16_t type, int16_t version,
                    struct wire_writer *body, struct kafka_response *response);
/* The two halves, for requests that overlap; responses come in the order of their requests.  The
 * payload of each splice of the body is the address of its bytes. */
bool kafka_send(struct channel *channel, int16_t type, int16_t version, struct wire_writer *body);
bool kafka_receive(struct channel *channel, int16_t type, struct kafka_response *response);
/* Replaces the client id "flotilla" in all later requests.  Borrows the text. */
void kafka_exchange_use_client_id(const char *id);
/* A second call does nothing. */
void kafka_response_free(struct kafka_response *response);
/* Wipes and frees the body of a request, which may hold a password. */
void kafka_body_free(struct wire_writer *writer);

#endif

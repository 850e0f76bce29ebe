/* SPDX-License-Identifier: Apache-2.0
 *
 * sasl_client.c -- see sasl_client.h.
 */
#include "cli/client/sasl_client.h"

#include "cli/client/kafka_exchange.h"
#include "cli/client/scram_client.h"
#include "wire/error.h"
#include "wire/sasl_authenticate.h"
#include "wire/sasl_handshake.h"

#include <openssl/rand.h>
#include <stdio.h>
#include <string.h>

#define HANDSHAKE_VERSION 1
#define AUTHENTICATE_VERSION 2
#define NONCE_BYTES 24
#define REPLY_BYTES_MAX 2048

struct conversation {
    struct channel *channel;
    const struct security *security;
    struct wire_writer message; /* the client's next message */
    struct wire_bytes reply;    /* the broker's last message, in reply_room */
    uint8_t reply_buffer[REPLY_BYTES_MAX];
};

static bool shake_hands(struct channel *channel, const char *mechanism, struct sasl_offer *offer)
{
    const struct sasl_handshake_request request = {.mechanism = wire_string_from(mechanism)};
    struct sasl_handshake_response response;
    struct kafka_response received;
    struct wire_writer body;
    wire_writer_init(&body, 32);
    sasl_handshake_request_encode(&request, HANDSHAKE_VERSION, &body);
    if (!kafka_exchange(channel, SASL_HANDSHAKE_TYPE, HANDSHAKE_VERSION, &body, &received)) {
        return false;
    }
    bool is_read = sasl_handshake_response_decode(&response, HANDSHAKE_VERSION, &received.cursor);
    *offer = (struct sasl_offer){.is_accepted = is_read && response.error_code == WIRE_ERROR_NONE};
    for (int32_t i = 0; is_read && i < response.mechanisms_count; i++) {
        size_t used = strlen(offer->mechanisms);
        snprintf(offer->mechanisms + used, sizeof offer->mechanisms - used, "%s%.*s",
                 i > 0 ? ", " : "", (int)response.mechanisms[i].length,
                 response.mechanisms[i].data);
    }
    kafka_response_free(&received);
    return is_read || channel_fail(channel, CHANNEL_BROKEN, KAFKA_RESPONSE_UNREADABLE);
}

bool sasl_client_request_offer(struct channel *channel, struct sasl_offer *offer)
{
    return shake_hands(channel, "SCRAM-SHA-512", offer);
}

static bool refuse(const struct conversation *conversation, struct wire_string reason)
{
    const char *user = conversation->security->user;
    if (user == NULL) {
        return channel_fail(conversation->channel, CHANNEL_REFUSED,
                            "the broker refused the token; its log says why (%.*s)",
                            (int)reason.length, reason.data);
    }
    return channel_fail(conversation->channel, CHANNEL_REFUSED,
                        "the broker refused user %.100s: check name and password (%.*s)", user,
                        (int)reason.length, reason.data);
}

static bool take_reply(struct conversation *conversation, struct wire_cursor *cursor)
{
    struct sasl_authenticate_response response;
    if (!sasl_authenticate_response_decode(&response, AUTHENTICATE_VERSION, cursor) ||
        response.auth_bytes.length > REPLY_BYTES_MAX) {
        return channel_fail(conversation->channel, CHANNEL_BROKEN, KAFKA_RESPONSE_UNREADABLE);
    }
    if (response.error_code != WIRE_ERROR_NONE) {
        const char *text = wire_error_text((enum wire_error)response.error_code);
        return refuse(conversation, response.error_message.length > 0 ? response.error_message
                                                                      : wire_string_from(text));
    }
    conversation->reply =
        (struct wire_bytes){conversation->reply_buffer, response.auth_bytes.length};
    if (response.auth_bytes.length > 0) {
        memcpy(conversation->reply_buffer, response.auth_bytes.data,
               (size_t)response.auth_bytes.length);
    }
    return true;
}

/* Sends the message, empties it, and takes the broker's reply. */
static bool take_turn(struct conversation *conversation)
{
    struct buf *message = conversation->message.buf;
    const struct sasl_authenticate_request request = {
        .auth_bytes = {message->data, (int32_t)message->length_bytes}};
    struct kafka_response received;
    struct wire_writer body;
    wire_writer_init(&body, message->length_bytes + 16);
    sasl_authenticate_request_encode(&request, AUTHENTICATE_VERSION, &body);
    explicit_bzero(message->data, message->length_bytes);
    message->length_bytes = 0;
    if (!kafka_exchange(conversation->channel, SASL_AUTHENTICATE_TYPE, AUTHENTICATE_VERSION, &body,
                        &received)) {
        return false;
    }
    bool good = take_reply(conversation, &received.cursor);
    kafka_response_free(&received);
    return good;
}

static void say(struct conversation *conversation, const char *text)
{
    wire_write_raw(&conversation->message, text, strlen(text));
}

/* RFC 4616 */
static bool speak_plain(struct conversation *conversation)
{
    wire_write_int8(&conversation->message, 0);
    say(conversation, conversation->security->user);
    wire_write_int8(&conversation->message, 0);
    say(conversation, conversation->security->secret.text);
    return take_turn(conversation);
}

/* RFC 7628: a reply with contents is a refusal, which the client acknowledges. */
static bool speak_bearer(struct conversation *conversation)
{
    struct secret token;
    security_current_token(conversation->security, &token);
    say(conversation, "n,,\001auth=Bearer ");
    say(conversation, token.text);
    say(conversation, "\001\001");
    secret_wipe(&token);
    if (!take_turn(conversation)) {
        return false;
    }
    if (conversation->reply.length == 0) {
        return true;
    }
    say(conversation, "\001");
    return take_turn(conversation) && refuse(conversation, wire_string_from("no reason given"));
}

static bool speak_scram(struct conversation *conversation)
{
    const struct security *security = conversation->security;
    struct channel *channel = conversation->channel;
    uint8_t random[NONCE_BYTES];
    char nonce[BASE64_TEXT_SIZE(NONCE_BYTES)];
    if (RAND_bytes(random, sizeof random) != 1) {
        return channel_fail(channel, CHANNEL_REFUSED, "OpenSSL has no random numbers");
    }
    struct scram_client client = {
        .hash = security_mechanism_is(security, "SCRAM-SHA-256") ? SCRAM_SHA_256 : SCRAM_SHA_512,
        .user = security->user,
        .password = security->secret.text,
        .nonce = base64_encode(random, sizeof random, nonce)};
    scram_client_write_first(&client, &conversation->message);
    if (!take_turn(conversation)) {
        return false;
    }
    if (!scram_client_write_final(&client, conversation->reply, &conversation->message)) {
        return channel_fail(channel, CHANNEL_REFUSED, "the server breaks the rules of SCRAM");
    }
    return take_turn(conversation) &&
           (scram_client_trusts(&client, conversation->reply) ||
            channel_fail(
                channel, CHANNEL_REFUSED,
                "the server cannot prove that it knows the user: it may not be your broker"));
}

bool sasl_client_authenticate(struct channel *channel, const struct security *security)
{
    struct sasl_offer offer;
    if (!shake_hands(channel, security->mechanism, &offer)) {
        return false;
    }
    if (!offer.is_accepted && *offer.mechanisms == 0) {
        return channel_fail(
            channel, CHANNEL_REFUSED,
            "the listener has no SASL: use another port, or leave out --user and --token-file");
    }
    if (!offer.is_accepted) {
        return channel_fail(
            channel, CHANNEL_REFUSED,
            "the listener offers %s, not %s: choose with --mechanism or --token-file",
            offer.mechanisms, security->mechanism);
    }
    struct conversation conversation = {.channel = channel, .security = security};
    bool good;
    /* A writer that grows would leave a copy of the secret behind. */
    wire_writer_init(&conversation.message, 2 * sizeof(struct secret));
    if (security->token_file != NULL) {
        good = speak_bearer(&conversation);
    } else if (security_mechanism_is(security, "PLAIN")) {
        good = speak_plain(&conversation);
    } else {
        good = speak_scram(&conversation);
    }
    wire_writer_free(&conversation.message);
    return good;
}

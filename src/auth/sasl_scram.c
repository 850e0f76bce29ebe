/* SPDX-License-Identifier: Apache-2.0
 *
 * sasl_scram.c -- the two rounds of SCRAM (RFC 5802), without channel binding, as in Kafka.
 *
 *     client: n,,n=USER,r=CLIENT_NONCE        server: r=BOTH_NONCES,s=SALT,i=ITERATIONS
 *     client: c=HEADER,r=BOTH_NONCES,p=PROOF  server: v=SIGNATURE
 *
 * A client may put extensions behind its nonces.  The proof covers them, and the server ignores
 * them.
 */
#include "auth/sasl_internal.h"

#include "auth/base64.h"

#include <stdio.h>

#define MESSAGE_BYTES_MAX 3072
#define CLIENT_NONCE_BYTES_MAX 256

static enum scram_hash hash_of(const struct sasl_server *server)
{
    return server->mechanism == SASL_SCRAM_SHA_256 ? SCRAM_SHA_256 : SCRAM_SHA_512;
}

/* Consumes an attribute and its comma.  Returns false when another attribute comes next. */
static bool read_attribute(struct span *rest, const char *prefix, struct span *value)
{
    span_cut(rest, ',', value);
    return span_skip(value, prefix);
}

static bool nonce_is_well_formed(struct span nonce)
{
    for (size_t i = 0; i < nonce.length; i++) {
        if (nonce.data[i] < '!' || nonce.data[i] > '~') {
            return false;
        }
    }
    return nonce.length > 0 && nonce.length <= CLIENT_NONCE_BYTES_MAX;
}

static void send_challenge(struct sasl_server *server, const struct sasl_context *context,
                           struct span client_nonce)
{
    const struct scram_credential *credential = &server->result.credential;
    char nonce[BASE64_TEXT_SIZE(SASL_RANDOM_BYTES)];
    char salt[BASE64_TEXT_SIZE(SCRAM_SALT_BYTES_MAX)];
    char reply[CLIENT_NONCE_BYTES_MAX + sizeof nonce + sizeof salt + sizeof "r=,s=,i=4294967295"];
    base64_encode(context->random, sizeof context->random, nonce);
    base64_encode(credential->salt, credential->salt_bytes, salt);
    snprintf(reply, sizeof reply, "r=%.*s%s,s=%s,i=%u", (int)client_nonce.length, client_nonce.data,
             nonce, salt, credential->iterations);
    server->nonce_offset = server->kept_bytes + strlen("r=");
    server->client_nonce_bytes = client_nonce.length;
    server->nonce_bytes = client_nonce.length + strlen(nonce);
    sasl_reply(server, SASL_CONTINUE, reply);
}

static void take_first(struct sasl_server *server, const struct sasl_context *context,
                       struct span message)
{
    char authorization_id[USER_NAME_BYTES_MAX + 1];
    struct span rest = message;
    struct span user;
    struct span nonce;
    bool has_header = sasl_read_header(&rest, authorization_id);
    server->header_bytes = message.length - rest.length;
    if (!has_header || !read_attribute(&rest, "n=", &user) ||
        !sasl_decode_name(user, server->result.user) || !read_attribute(&rest, "r=", &nonce) ||
        !nonce_is_well_formed(nonce)) {
        sasl_refuse(server, SASL_REASON_MALFORMED);
        return;
    }
    if (authorization_id[0] != '\0' && strcmp(authorization_id, server->result.user) != 0) {
        sasl_refuse(server, SASL_REASON_OTHER_USER);
        return;
    }
    sasl_find_credential(server, context, hash_of(server));
    sasl_keep(server, message);
    sasl_keep(server, span_of(","));
    send_challenge(server, context, nonce);
}

/* franz-go leaves the authorization id out of the repeated header.  Kafka accepts that, and the id
 * can only be the user's own name, which the proof covers. */
static bool repeats_header(const struct sasl_server *server, struct span binding)
{
    char header[BASE64_TEXT_SIZE(MESSAGE_BYTES_MAX)];
    const uint8_t without_id[] = {(uint8_t)server->kept[0], ',', ','};
    char short_header[BASE64_TEXT_SIZE(sizeof without_id)];
    base64_encode((const uint8_t *)server->kept, server->header_bytes, header);
    base64_encode(without_id, sizeof without_id, short_header);
    return span_equals(binding, span_of(header)) || span_equals(binding, span_of(short_header));
}

/* librdkafka before 2.6.1 puts its own nonce once more in front of both.  Kafka accepts that. */
static bool repeats_nonce(const struct sasl_server *server, struct span nonce)
{
    struct span both = {server->kept + server->nonce_offset, server->nonce_bytes};
    struct span clients = {both.data, server->client_nonce_bytes};
    if (nonce.length > both.length && !span_equals(span_take(&nonce, clients.length), clients)) {
        return false;
    }
    return span_equals(nonce, both);
}

/* Cuts the last attribute off the message.  Returns false unless that is a proof. */
static bool cut_proof(struct span *message, uint8_t *proof, size_t proof_bytes)
{
    size_t attribute_bytes = strlen(",p=") + BASE64_TEXT_SIZE(proof_bytes) - 1;
    if (message->length < attribute_bytes) {
        return false;
    }
    struct span attribute = *message;
    *message = span_take(&attribute, message->length - attribute_bytes);
    size_t length;
    return span_skip(&attribute, ",p=") &&
           base64_decode(attribute.data, attribute.length, proof, proof_bytes, &length) &&
           length == proof_bytes;
}

static void judge_proof(struct sasl_server *server, const uint8_t *proof)
{
    const struct scram_credential *credential = &server->result.credential;
    const char *transcript = server->kept + server->header_bytes;
    size_t length = server->kept_bytes - server->header_bytes;
    if (!sasl_judge_password(server, scram_proof_is_right(credential, transcript, length, proof))) {
        return;
    }
    uint8_t signature[SCRAM_KEY_BYTES_MAX];
    char reply[sizeof "v=" + BASE64_TEXT_SIZE(SCRAM_KEY_BYTES_MAX)] = "v=";
    scram_sign(credential->hash, credential->server_key, transcript, length, signature);
    base64_encode(signature, scram_key_bytes(credential->hash), reply + strlen("v="));
    sasl_forget(server);
    sasl_reply(server, SASL_ACCEPTED, reply);
}

static void take_final(struct sasl_server *server, const struct sasl_context *context,
                       struct span message)
{
    uint8_t proof[SCRAM_KEY_BYTES_MAX];
    bool has_proof = cut_proof(&message, proof, scram_key_bytes(hash_of(server)));
    struct span rest = message;
    struct span binding;
    struct span nonce;
    if (!has_proof || !read_attribute(&rest, "c=", &binding) ||
        !read_attribute(&rest, "r=", &nonce)) {
        sasl_refuse(server, SASL_REASON_MALFORMED);
    } else if (!repeats_header(server, binding)) {
        sasl_refuse(server, "the channel binding differs from the first message");
    } else if (!repeats_nonce(server, nonce)) {
        sasl_refuse(server, "the nonce belongs to another exchange");
    } else {
        /* The credential may have been changed or removed since the first round. */
        sasl_find_credential(server, context, hash_of(server));
        sasl_keep(server, span_of(","));
        sasl_keep(server, message);
        judge_proof(server, proof);
    }
}

void sasl_scram_step(struct sasl_server *server, const struct sasl_context *context,
                     struct span message)
{
    if (message.length > MESSAGE_BYTES_MAX) {
        sasl_refuse(server, SASL_REASON_MALFORMED);
    } else if (server->kept == NULL) {
        take_first(server, context, message);
    } else {
        take_final(server, context, message);
    }
}

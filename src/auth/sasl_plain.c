/* SPDX-License-Identifier: Apache-2.0
 *
 * sasl_plain.c -- PLAIN (RFC 4616), checked against the user's SCRAM credential.  So brokers store
 * no password.
 */
#include "auth/sasl_internal.h"

/* Prefers SHA-512.  An unknown user gets a hash that real users have. */
static enum scram_hash choose_hash(const struct sasl_context *context, const char *user)
{
    struct scram_credential found;
    bool has_512 = context->find_credential(context->users, user, SCRAM_SHA_512, &found);
    bool has_256 = context->find_credential(context->users, user, SCRAM_SHA_256, &found);
    bool any_has_512 = context->find_credential(context->users, NULL, SCRAM_SHA_512, &found);
    return has_512 || (!has_256 && any_has_512) ? SCRAM_SHA_512 : SCRAM_SHA_256;
}

void sasl_plain_step(struct sasl_server *server, const struct sasl_context *context,
                     struct span message)
{
    struct span authorization_id;
    struct span user;
    struct span password;
    bool has_three_fields = span_cut(&message, '\0', &authorization_id) &&
                            span_cut(&message, '\0', &user) && !span_cut(&message, '\0', &password);
    if (!has_three_fields || user.length == 0 ||
        !span_to_string(user, server->result.user, sizeof server->result.user) ||
        password.length == 0 || password.length > SASL_PASSWORD_BYTES_MAX) {
        sasl_refuse(server, SASL_REASON_MALFORMED);
        return;
    }
    if (authorization_id.length > 0 && !span_equals(authorization_id, user)) {
        sasl_refuse(server, SASL_REASON_OTHER_USER);
        return;
    }
    sasl_find_credential(server, context, choose_hash(context, server->result.user));
    sasl_keep(server, password);
    server->result.outcome = SASL_WORK;
}

void sasl_plain_work(struct sasl_server *server)
{
    const struct scram_credential *stored = &server->result.credential;
    struct scram_credential offered = *stored;
    scram_set_password(&offered, server->kept, server->kept_bytes);
    bool is_right =
        CRYPTO_memcmp(offered.stored_key, stored->stored_key, scram_key_bytes(stored->hash)) == 0;
    OPENSSL_cleanse(&offered, sizeof offered);
    sasl_forget(server);
    if (sasl_judge_password(server, is_right)) {
        server->result.outcome = SASL_ACCEPTED;
    }
}

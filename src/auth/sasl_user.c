/* SPDX-License-Identifier: Apache-2.0
 *
 * sasl_user.c -- reads the user's name from a message, and finds the credential or makes a decoy.
 */
#include "auth/sasl_internal.h"

#include "base/assert.h"

#include <openssl/evp.h>

/* Kafka's Java client writes salts with these digits. */
static const char base36[36] = "0123456789abcdefghijklmnopqrstuvwxyz";

bool sasl_decode_name(struct span text, char *name)
{
    char decoded[USER_NAME_BYTES_MAX];
    size_t length = 0;
    while (text.length > 0 && length < sizeof decoded) {
        char letter = *span_take(&text, 1).data;
        if (letter == '=' && span_skip(&text, "2C")) {
            letter = ',';
        } else if (letter == '=' && !span_skip(&text, "3D")) {
            return false;
        }
        decoded[length++] = letter;
    }
    return length > 0 && text.length == 0 &&
           span_to_string((struct span){decoded, length}, name, USER_NAME_BYTES_MAX + 1);
}

bool sasl_read_header(struct span *rest, char *authorization_id)
{
    struct span field;
    authorization_id[0] = '\0';
    if (!(span_skip(rest, "n,") || span_skip(rest, "y,")) || !span_cut(rest, ',', &field)) {
        return false;
    }
    return field.length == 0 ||
           (span_skip(&field, "a=") && sasl_decode_name(field, authorization_id));
}

static bool salt_is_base36(const struct scram_credential *credential)
{
    for (size_t i = 0; i < credential->salt_bytes; i++) {
        if (memchr(base36, credential->salt[i], sizeof base36) == NULL) {
            return false;
        }
    }
    return true;
}

/* Derives the salt from the name, because a real user's salt is the same in every exchange too. */
static void derive_salt(const uint8_t *key, const char *user, struct scram_credential *decoy)
{
    uint8_t hash = (uint8_t)decoy->hash;
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    bool is_done = digest != NULL && EVP_DigestInit_ex(digest, EVP_shake256(), NULL) &&
                   EVP_DigestUpdate(digest, key, SASL_DECOY_KEY_BYTES) &&
                   EVP_DigestUpdate(digest, &hash, sizeof hash) &&
                   EVP_DigestUpdate(digest, user, strlen(user)) &&
                   EVP_DigestFinalXOF(digest, decoy->salt, decoy->salt_bytes);
    ensure(is_done);
    EVP_MD_CTX_free(digest);
}

/* Returns a credential with the iterations and the kind of salt of a real one. */
static struct scram_credential make_decoy(const struct sasl_context *context, const char *user,
                                          enum scram_hash hash)
{
    struct scram_credential model;
    if (!context->find_credential(context->users, NULL, hash, &model)) {
        model = (struct scram_credential){.iterations = SCRAM_ITERATIONS_MIN,
                                          .salt_bytes = SCRAM_SALT_BYTES};
    }
    struct scram_credential decoy = {
        .hash = hash, .iterations = model.iterations, .salt_bytes = model.salt_bytes};
    derive_salt(context->decoy_key, user, &decoy);
    if (salt_is_base36(&model)) {
        for (size_t i = 0; i < decoy.salt_bytes; i++) {
            decoy.salt[i] = (uint8_t)base36[decoy.salt[i] % sizeof base36];
        }
    }
    return decoy;
}

void sasl_find_credential(struct sasl_server *server, const struct sasl_context *context,
                          enum scram_hash hash)
{
    struct sasl_result *result = &server->result;
    /* Known users pay for a decoy too, so that the time tells nothing. */
    struct scram_credential decoy = make_decoy(context, result->user, hash);
    server->user_is_known =
        context->find_credential(context->users, result->user, hash, &result->credential);
    if (!server->user_is_known) {
        result->credential = decoy;
    }
}

bool sasl_judge_password(struct sasl_server *server, bool is_right)
{
    if (server->user_is_known && is_right) {
        return true;
    }
    sasl_refuse(server, server->user_is_known
                            ? "wrong password"
                            : "unknown user, or no credential for this mechanism");
    return false;
}

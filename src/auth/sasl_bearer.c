/* SPDX-License-Identifier: Apache-2.0
 *
 * sasl_bearer.c -- OAUTHBEARER (RFC 7628).  The byte 1, here ^A, separates the parts of the
 * message:
 *
 *     n,,^Aauth=Bearer TOKEN^Aextension=ignored^A^A
 *
 * The server answers a refused token with an error in JSON.  The client acknowledges that, and the
 * exchange fails.
 */
#include "auth/sasl_internal.h"

#define SEPARATOR "\x01"

/* Returns false unless the pairs hold exactly one token. */
static bool read_pairs(struct span rest, struct span *token)
{
    struct span pair;
    size_t token_count = 0;
    while (span_cut(&rest, SEPARATOR[0], &pair)) {
        if (pair.length == 0) {
            return rest.length == 0 && token_count == 1;
        }
        if (span_skip(&pair, "auth=")) {
            if (!span_skip_scheme(&pair, "Bearer ")) {
                return false;
            }
            *token = pair;
            token_count++;
        }
    }
    return false;
}

void sasl_bearer_step(struct sasl_server *server, const struct sasl_context *context,
                      struct span message)
{
    struct span token = span_of("");
    if (server->result.reason != NULL) {
        sasl_refuse(server, server->result.reason);
    } else if (!sasl_read_header(&message, server->result.user) ||
               !span_skip(&message, SEPARATOR) || !read_pairs(message, &token)) {
        sasl_refuse(server, SASL_REASON_MALFORMED);
    } else if (token.length > JWT_BYTES_MAX) {
        sasl_refuse(server, "the token is too long");
    } else {
        sasl_keep(server, token);
        server->keys = jwks_reference(context->keys);
        server->token_rules = context->token_rules;
        server->wall_ms = context->wall_ms;
        server->result.outcome = SASL_WORK;
    }
}

void sasl_bearer_work(struct sasl_server *server)
{
    struct sasl_result *result = &server->result;
    struct jwt_result token;
    bool is_valid = jwt_check(server->keys, &server->token_rules, server->wall_ms, server->kept,
                              server->kept_bytes, &token);
    sasl_forget(server);
    bool names_other_user = result->user[0] != '\0' && strcmp(result->user, token.user) != 0;
    memcpy(result->user, token.user, sizeof result->user);
    if (!is_valid) {
        result->reason = token.reason;
        result->key_is_unknown = token.key_is_unknown;
        sasl_reply(server, SASL_CONTINUE, result->error_message);
    } else if (names_other_user) {
        sasl_refuse(server, SASL_REASON_OTHER_USER);
    } else {
        result->end_wall_ms = token.end_wall_ms;
        result->outcome = SASL_ACCEPTED;
    }
}

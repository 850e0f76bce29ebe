/* SPDX-License-Identifier: Apache-2.0
 *
 * sasl.c -- the table of mechanisms, and the state of an exchange.
 */
#include "auth/sasl_internal.h"

#include "base/assert.h"
#include "base/memory.h"

#define SCRAM_REFUSAL                                                                              \
    "Authentication failed during authentication due to invalid credentials with SASL mechanism "

static const struct mechanism {
    const char *name;
    void (*step)(struct sasl_server *server, const struct sasl_context *context,
                 struct span message);
    void (*work)(struct sasl_server *server);
    const char *error_message; /* the same for every cause */
} mechanisms[SASL_MECHANISM_COUNT] = {
    [SASL_PLAIN] = {"PLAIN", sasl_plain_step, sasl_plain_work,
                    "Authentication failed: Invalid username or password"},
    [SASL_SCRAM_SHA_256] = {"SCRAM-SHA-256", sasl_scram_step, NULL, SCRAM_REFUSAL "SCRAM-SHA-256"},
    [SASL_SCRAM_SHA_512] = {"SCRAM-SHA-512", sasl_scram_step, NULL, SCRAM_REFUSAL "SCRAM-SHA-512"},
    [SASL_OAUTHBEARER] = {"OAUTHBEARER", sasl_bearer_step, sasl_bearer_work,
                          "{\"status\":\"invalid_token\"}"},
};

const char *sasl_mechanism_name(enum sasl_mechanism mechanism)
{
    require(mechanism < SASL_MECHANISM_COUNT);
    return mechanisms[mechanism].name;
}

bool sasl_mechanism_find(const char *name, size_t length, enum sasl_mechanism *mechanism)
{
    for (enum sasl_mechanism each = 0; each < SASL_MECHANISM_COUNT; each++) {
        if (span_equals((struct span){name, length}, span_of(mechanisms[each].name))) {
            *mechanism = each;
            return true;
        }
    }
    return false;
}

struct sasl_server *sasl_server_new(enum sasl_mechanism mechanism)
{
    require(mechanism < SASL_MECHANISM_COUNT);
    struct sasl_server *server = memory_allocate_zeroed(sizeof *server);
    server->mechanism = mechanism;
    server->result.outcome = SASL_CONTINUE;
    server->result.error_message = mechanisms[mechanism].error_message;
    server->result.end_wall_ms = INT64_MAX;
    return server;
}

void sasl_server_free(struct sasl_server *server)
{
    if (server != NULL) {
        sasl_forget(server);
        jwks_release(server->keys);
        OPENSSL_cleanse(server, sizeof *server);
        memory_free(server);
    }
}

const struct sasl_result *sasl_server_step(struct sasl_server *server,
                                           const struct sasl_context *context, const void *message,
                                           size_t length)
{
    require(server->result.outcome == SASL_CONTINUE);
    server->result.reply = "";
    server->result.reply_bytes = 0;
    mechanisms[server->mechanism].step(server, context,
                                       (struct span){length > 0 ? message : "", length});
    return &server->result;
}

const struct sasl_result *sasl_server_work(struct sasl_server *server)
{
    require(server->result.outcome == SASL_WORK);
    mechanisms[server->mechanism].work(server);
    return &server->result;
}

void sasl_keep(struct sasl_server *server, struct span more)
{
    server->kept = memory_reallocate(server->kept, server->kept_bytes + more.length);
    memcpy(server->kept + server->kept_bytes, more.data, more.length);
    server->kept_bytes += more.length;
}

void sasl_forget(struct sasl_server *server)
{
    if (server->kept != NULL) {
        OPENSSL_cleanse(server->kept, server->kept_bytes);
        memory_free(server->kept);
        server->kept = NULL;
        server->kept_bytes = 0;
    }
}

void sasl_reply(struct sasl_server *server, enum sasl_outcome outcome, const char *reply)
{
    size_t offset = server->kept_bytes;
    sasl_keep(server, span_of(reply));
    server->result.outcome = outcome;
    server->result.reply = server->kept + offset;
    server->result.reply_bytes = server->kept_bytes - offset;
}

void sasl_refuse(struct sasl_server *server, const char *reason)
{
    sasl_forget(server);
    server->result.outcome = SASL_REFUSED;
    server->result.reason = reason;
}

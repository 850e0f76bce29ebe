/* SPDX-License-Identifier: Apache-2.0
 *
 * sasl.h -- the server's side of a SASL exchange: the client's messages in, replies and a verdict
 * out.
 *
 * An unknown user gets a decoy credential.  So the replies and the work are those of a wrong
 * password.
 *
 * Locality: any thread, one at a time for each server.
 */
#ifndef AUTH_SASL_H
#define AUTH_SASL_H

#include "auth/jwt.h"
#include "auth/scram.h"

#define SASL_RANDOM_BYTES 24
#define SASL_DECOY_KEY_BYTES 32
#define SASL_PASSWORD_BYTES_MAX 4096

enum sasl_mechanism { SASL_PLAIN, SASL_SCRAM_SHA_256, SASL_SCRAM_SHA_512, SASL_OAUTHBEARER };
#define SASL_MECHANISM_COUNT 4

const char *sasl_mechanism_name(enum sasl_mechanism mechanism);
/* Returns false when no mechanism has the name. */
bool sasl_mechanism_find(const char *name, size_t length, enum sasl_mechanism *mechanism);

/* The facts that a step needs; borrowed for the call. */
struct sasl_context {
    /* Copies a user's credential; returns false when there is none.  user NULL asks for the model
     * of decoys: any credential of the hash, always the same. */
    bool (*find_credential)(const void *users, const char *user, enum scram_hash hash,
                            struct scram_credential *credential);
    const void *users;
    uint8_t decoy_key[SASL_DECOY_KEY_BYTES]; /* a lasting secret of the cluster */
    uint8_t random[SASL_RANDOM_BYTES];       /* new for every exchange, fit for secrets */
    struct jwks *keys;                       /* NULL: no token is accepted */
    struct jwt_rules token_rules;            /* the texts outlive the server */
    int64_t wall_ms;
};

enum sasl_outcome {
    SASL_CONTINUE, /* send the reply, and pass the client's next message */
    SASL_WORK,     /* call sasl_server_work() */
    SASL_ACCEPTED, /* send the reply, which may be empty */
    SASL_REFUSED,  /* send the error message and close */
};

struct sasl_result {
    enum sasl_outcome outcome;
    const char *reply; /* never NULL */
    size_t reply_bytes;
    char user[USER_NAME_BYTES_MAX + 1]; /* the client's own claim until it is accepted; may be "" */
    /* The cause of a refusal for the operator alone, a static text.  OAUTHBEARER has it one step
     * before SASL_REFUSED, because the client must acknowledge the refusal. */
    const char *reason;
    const char *error_message; /* the refusal for the client, a static text in Kafka's words */
    bool key_is_unknown;       /* see jwt_result */
    int64_t end_wall_ms;       /* the end of the token; INT64_MAX for passwords */
    struct scram_credential credential; /* the credential that accepted the password */
};

struct sasl_server;

/* Returns a server for one exchange.  A server holds under 6 KiB, and a token until its work is
 * done. */
struct sasl_server *sasl_server_new(enum sasl_mechanism mechanism);
/* Erases the secrets and frees the server.  Accepts NULL. */
void sasl_server_free(struct sasl_server *server);

/* Takes the client's first message, or the one after SASL_CONTINUE, in microseconds.  The result
 * belongs to the server and changes with the next call. */
const struct sasl_result *sasl_server_step(struct sasl_server *server,
                                           const struct sasl_context *context, const void *message,
                                           size_t length);
/* Checks a password or a signature after SASL_WORK.  Takes milliseconds and uses the server alone,
 * so a thread beside the loop can call this. */
const struct sasl_result *sasl_server_work(struct sasl_server *server);

#endif

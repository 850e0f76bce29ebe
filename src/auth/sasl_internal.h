/* SPDX-License-Identifier: Apache-2.0
 *
 * sasl_internal.h -- the state of an exchange, and the parts that the mechanisms share.
 *
 * Private: for this folder alone.
 */
#ifndef AUTH_SASL_INTERNAL_H
#define AUTH_SASL_INTERNAL_H

#include "auth/sasl.h"
#include "auth/span.h"

#define SASL_REASON_MALFORMED "malformed message"
#define SASL_REASON_OTHER_USER "the authorization id names another user"

struct sasl_server {
    enum sasl_mechanism mechanism;
    struct sasl_result result;
    bool user_is_known;
    char *kept; /* SCRAM: the messages so far; PLAIN: the password; OAUTHBEARER: the token */
    size_t kept_bytes;

    size_t header_bytes; /* SCRAM: the GS2 header at the start of kept */
    size_t nonce_offset; /* SCRAM: the place in kept of the client's and the server's nonce */
    size_t nonce_bytes;
    size_t client_nonce_bytes;

    struct jwks *keys; /* OAUTHBEARER: the context of the step, for the work */
    struct jwt_rules token_rules;
    int64_t wall_ms;
};

/* Appends to the kept bytes, which then move. */
void sasl_keep(struct sasl_server *server, struct span more);
/* Erases the kept bytes. */
void sasl_forget(struct sasl_server *server);
/* Appends a reply to the kept bytes and puts it into the result. */
void sasl_reply(struct sasl_server *server, enum sasl_outcome outcome, const char *reply);
void sasl_refuse(struct sasl_server *server, const char *reason);

/* Puts the user's credential, or a decoy, into the result.  Sets user_is_known. */
void sasl_find_credential(struct sasl_server *server, const struct sasl_context *context,
                          enum scram_hash hash);
/* Refuses and returns false unless the user is known and the password is right. */
bool sasl_judge_password(struct sasl_server *server, bool is_right);

/* Decodes a name in which =2C and =3D stand for comma and equals sign.  Returns false when the name
 * is empty, malformed or longer than USER_NAME_BYTES_MAX. */
bool sasl_decode_name(struct span text, char *name);
/* Consumes a GS2 header (RFC 5801) and writes its authorization id, or "".  Returns false when the
 * header is malformed or demands channel binding. */
bool sasl_read_header(struct span *rest, char *authorization_id);

void sasl_plain_step(struct sasl_server *server, const struct sasl_context *context,
                     struct span message);
void sasl_plain_work(struct sasl_server *server);
void sasl_scram_step(struct sasl_server *server, const struct sasl_context *context,
                     struct span message);
void sasl_bearer_step(struct sasl_server *server, const struct sasl_context *context,
                      struct span message);
void sasl_bearer_work(struct sasl_server *server);

#endif

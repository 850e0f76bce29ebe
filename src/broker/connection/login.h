/* SPDX-License-Identifier: Apache-2.0
 *
 * login.h -- one SASL exchange on a connection, from SaslHandshake to the verdict.  The first login
 * begins the connection's session, and later ones prolong it (KIP-368).
 *
 * Not here: the mechanisms (src/auth), the requests that a connection may send meanwhile
 * (connection_session.c).
 *
 * Locality: the shard of the connection.
 */
#ifndef BROKER_CONNECTION_LOGIN_H
#define BROKER_CONNECTION_LOGIN_H

#include "auth/sasl.h"
#include "broker/connection/request.h"
#include "wire/error.h"

/* The version of a SaslAuthenticate request whose frame is the token alone, as is its response.
 * Such frames follow SaslHandshake 0. */
#define LOGIN_BARE_VERSION (-1)

struct login_response {
    enum wire_error error;
    const char *message; /* NULL: none */
    struct wire_bytes token;
    int64_t session_lifetime_ms; /* 0: the session does not end */
};

/* Writes the body of the response. */
typedef void (*login_encoder)(const struct request *request, const struct login_response *response,
                              struct wire_writer *body);

/* Returns true when the listener of the request offers the mechanism. */
bool login_offers(const struct request *request, enum sasl_mechanism mechanism);

/* Serve SaslHandshake and SaslAuthenticate.  Both end the request, now or later, and close the
 * connection after a refusal. */
void login_begin(struct request *request, struct wire_string mechanism_name, login_encoder encode);
void login_continue(struct request *request, struct wire_bytes token, login_encoder encode);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * http_login.h -- turns HTTP's header Authorization into the first message of a SASL exchange.  So
 * one piece of code checks the passwords and tokens of both protocols.
 *
 * Locality: any thread.
 */
#ifndef AUTH_HTTP_LOGIN_H
#define AUTH_HTTP_LOGIN_H

#include "auth/sasl.h"

#define HTTP_LOGIN_BYTES_MAX (16 * 1024)

/* Holds a secret, which the owner erases. */
struct http_login {
    enum sasl_mechanism mechanism; /* PLAIN for Basic, OAUTHBEARER for Bearer */
    const char *token;             /* Bearer: points into the header; else NULL */
    size_t token_bytes;
    size_t message_bytes;
    char message[HTTP_LOGIN_BYTES_MAX];
};

/* Returns false when the header's value is malformed or has another scheme. */
bool http_login_read(struct http_login *login, const char *header, size_t length);

#endif

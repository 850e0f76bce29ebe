/* SPDX-License-Identifier: Apache-2.0
 *
 * http_login.c -- the schemes Basic (RFC 7617) and Bearer (RFC 6750).
 */
#include "auth/http_login.h"

#include "auth/base64.h"
#include "auth/span.h"
#include "auth/token_list.h"

#include <stdio.h>

static bool read_basic(struct http_login *login, struct span text)
{
    char *pair = login->message + 1;
    size_t length;
    if (!base64_decode(text.data, text.length, (uint8_t *)pair, sizeof login->message - 1,
                       &length)) {
        return false;
    }
    char *colon = memchr(pair, ':', length);
    if (colon == NULL || memchr(pair, '\0', length) != NULL) {
        return false;
    }
    login->mechanism = SASL_PLAIN;
    login->token = NULL;
    login->token_bytes = 0;
    login->message[0] = '\0';
    *colon = '\0';
    login->message_bytes = 1 + length;
    return true;
}

static bool read_bearer(struct http_login *login, struct span token)
{
    if (token.length >= sizeof login->message || !token_is_well_formed(token.data, token.length)) {
        return false;
    }
    login->mechanism = SASL_OAUTHBEARER;
    login->token = token.data;
    login->token_bytes = token.length;
    login->message_bytes =
        (size_t)snprintf(login->message, sizeof login->message, "n,,\1auth=Bearer %.*s\1\1",
                         (int)token.length, token.data);
    return login->message_bytes < sizeof login->message;
}

bool http_login_read(struct http_login *login, const char *header, size_t length)
{
    struct span rest = {header, length};
    if (span_skip_scheme(&rest, "Basic ")) {
        return read_basic(login, rest);
    }
    return span_skip_scheme(&rest, "Bearer ") && read_bearer(login, rest);
}

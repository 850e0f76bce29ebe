/* SPDX-License-Identifier: Apache-2.0
 *
 * api_sasl_authenticate.c -- SaslAuthenticate (36): carries one token of a login each way.  The
 * bare tokens of old clients come here too.
 *
 * Locality: the shard of the connection.
 */
#include "broker/api/api.h"
#include "broker/connection/login.h"
#include "wire/sasl_authenticate.h"

static void encode_bare(const struct request *request, const struct login_response *login,
                        struct wire_writer *body)
{
    (void)request;
    wire_write_raw(body, login->token.data, (size_t)login->token.length);
}

static void encode(const struct request *request, const struct login_response *login,
                   struct wire_writer *body)
{
    struct sasl_authenticate_response response;
    sasl_authenticate_response_init(&response);
    response.error_code = (int16_t)login->error;
    if (login->message != NULL) {
        response.error_message = wire_string_from(login->message);
    }
    response.auth_bytes = login->token;
    response.session_lifetime_ms = login->session_lifetime_ms;
    sasl_authenticate_response_encode(&response, request->version, body);
}

static bool decode(void *body, int16_t version, struct wire_cursor *cursor)
{
    return sasl_authenticate_request_decode(body, version, cursor);
}

void api_sasl_authenticate(struct request *request)
{
    if (request->version == LOGIN_BARE_VERSION) {
        struct wire_bytes token = {request->body, (int32_t)request->body_length};
        login_continue(request, token, encode_bare);
        return;
    }
    const struct sasl_authenticate_request *body = request_decode(request, decode, sizeof *body);
    if (body != NULL) {
        login_continue(request, body->auth_bytes, encode);
    }
}

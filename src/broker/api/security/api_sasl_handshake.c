/* SPDX-License-Identifier: Apache-2.0
 *
 * api_sasl_handshake.c -- SaslHandshake (17): a client chooses its mechanism, and learns those of
 * the listener.
 *
 * Locality: the shard of the connection.
 */
#include "broker/api/api.h"
#include "broker/connection/login.h"
#include "wire/sasl_handshake.h"

static void encode(const struct request *request, const struct login_response *login,
                   struct wire_writer *body)
{
    struct wire_string names[SASL_MECHANISM_COUNT];
    struct sasl_handshake_response response;
    sasl_handshake_response_init(&response);
    response.error_code = (int16_t)login->error;
    response.mechanisms = names;
    for (enum sasl_mechanism mechanism = 0; mechanism < SASL_MECHANISM_COUNT; mechanism++) {
        if (login->error != WIRE_ERROR_ILLEGAL_SASL_STATE && login_offers(request, mechanism)) {
            names[response.mechanisms_count++] = wire_string_from(sasl_mechanism_name(mechanism));
        }
    }
    sasl_handshake_response_encode(&response, request->version, body);
}

void api_sasl_handshake(struct request *request, struct sasl_handshake_request *body)
{
    login_begin(request, body->mechanism, encode);
}

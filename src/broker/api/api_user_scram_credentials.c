/* SPDX-License-Identifier: Apache-2.0
 *
 * api_user_scram_credentials.c -- DescribeUserScramCredentials on any broker;
 * AlterUserScramCredentials on the controller leader (KIP-554).
 *
 * A salted password is enough to log in, so only the keys derived from it reach the controller log.
 *
 * Locality: see security_request.h.
 */
#include "auth/scram.h"
#include "broker/api/api.h"
#include "broker/api/security_request.h"
#include "broker/state/broker_shard.h"

#include <string.h>

static int64_t decode_describe(void *body, int16_t version, struct wire_cursor *cursor)
{
    struct describe_user_scram_credentials_request *asked = body;
    return describe_user_scram_credentials_request_decode(asked, version, cursor)
               ? asked->users_count
               : 0;
}

static void plan_describe(const struct request *request, const void *body,
                          struct security_plan *plan, struct wire_writer *writer)
{
    struct describe_user_scram_credentials_response response;
    cluster_describe_credentials(plan, body, &response);
    describe_user_scram_credentials_response_encode(&response, request->version, writer);
}

void api_describe_user_scram_credentials(struct request *request)
{
    static const struct security_request_type type = {
        .body_bytes = sizeof(struct describe_user_scram_credentials_request),
        .decode = decode_describe,
        .plan = plan_describe,
    };
    security_request_describe(request, &type);
}

static void derive_keys(enum cluster_mechanism mechanism, const uint8_t *salted_password,
                        uint8_t *stored_key, uint8_t *server_key)
{
    struct scram_credential credential = {.hash = (enum scram_hash)mechanism};
    scram_derive_keys(&credential, salted_password);
    memcpy(stored_key, credential.stored_key, scram_key_bytes(credential.hash));
    memcpy(server_key, credential.server_key, scram_key_bytes(credential.hash));
}

static int64_t decode_alter(void *body, int16_t version, struct wire_cursor *cursor)
{
    struct alter_user_scram_credentials_request *asked = body;
    return alter_user_scram_credentials_request_decode(asked, version, cursor)
               ? (int64_t)asked->deletions_count + asked->upsertions_count
               : 0;
}

static void plan_alter(const struct request *request, const void *body, struct security_plan *plan,
                       struct wire_writer *writer)
{
    struct alter_user_scram_credentials_response response;
    struct credential_tools tools = {.derive_keys = derive_keys};
    io_random_secure(request->shard->loop, tools.secret, sizeof tools.secret);
    cluster_plan_alter_credentials(plan, &tools, body, &response);
    alter_user_scram_credentials_response_encode(&response, request->version, writer);
}

void api_alter_user_scram_credentials(struct request *request)
{
    static const struct security_request_type type = {
        .body_bytes = sizeof(struct alter_user_scram_credentials_request),
        .decode = decode_alter,
        .plan = plan_alter,
    };
    security_request_alter(request, &type);
}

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
#include "broker/api/security/security_request.h"
#include "broker/state/broker_shard.h"

#include <string.h>

void api_describe_user_scram_credentials(struct request *request,
                                         struct describe_user_scram_credentials_request *body)
{
    struct security_plan plan;
    struct describe_user_scram_credentials_response response;
    security_request_describe(request, false, &plan);
    cluster_describe_credentials(&plan, body, &response);
    describe_user_scram_credentials_respond(request, &response);
    security_plan_free(&plan);
}

static void derive_keys(enum cluster_mechanism mechanism, const uint8_t *salted_password,
                        uint8_t *stored_key, uint8_t *server_key)
{
    struct scram_credential credential = {.hash = (enum scram_hash)mechanism};
    scram_derive_keys(&credential, salted_password);
    memcpy(stored_key, credential.stored_key, scram_key_bytes(credential.hash));
    memcpy(server_key, credential.server_key, scram_key_bytes(credential.hash));
}

static void plan_alter(const struct request *request, const void *body, struct security_plan *plan,
                       union security_response *response)
{
    struct credential_tools tools = {.derive_keys = derive_keys};
    io_random_secure(request->shard->loop, tools.secret, sizeof tools.secret);
    cluster_plan_alter_credentials(plan, &tools, body, &response->credentials);
}

static void respond_alter(struct request *request, const union security_response *response)
{
    alter_user_scram_credentials_respond(request, &response->credentials);
}

void api_alter_user_scram_credentials(struct request *request,
                                      struct alter_user_scram_credentials_request *body)
{
    static const struct security_request_type type = {.plan = plan_alter, .respond = respond_alter};
    security_request_alter(request, &type, body);
}

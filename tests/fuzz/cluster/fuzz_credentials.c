/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_credentials.c -- requests for SCRAM credentials (requests.h).  An accepted change must show
 * in the metadata.
 */
#include "base/assert.h"
#include "fuzz/cluster/requests.h"

#include <string.h>

/* Touches as many bytes as the real derivation. */
static void derive_keys(enum cluster_mechanism mechanism, const uint8_t *salted_password,
                        uint8_t *stored_key, uint8_t *server_key)
{
    size_t bytes = mechanism == CLUSTER_SCRAM_SHA_256 ? 32 : 64;
    memcpy(stored_key, salted_password, bytes);
    memcpy(server_key, salted_password, bytes);
}

static const struct credential_tools tools = {.derive_keys = derive_keys};

/* The user of a result points to the place at which the request names the user first. */
static void check_accepted(const struct cluster_metadata *metadata,
                           const struct alter_user_scram_credentials_request *asked,
                           struct wire_string user)
{
    for (int32_t i = 0; i < asked->deletions_count; i++) {
        ensure(asked->deletions[i].name.data != user.data ||
               cluster_credential_find(metadata, user, asked->deletions[i].mechanism) == NULL);
    }
    for (int32_t i = 0; i < asked->upsertions_count; i++) {
        if (asked->upsertions[i].name.data == user.data) {
            const struct cluster_credential *set =
                cluster_credential_find(metadata, user, asked->upsertions[i].mechanism);
            ensure(set != NULL && set->iterations == asked->upsertions[i].iterations);
        }
    }
}

static void serve_describe(struct fuzz_request *request)
{
    struct describe_user_scram_credentials_request asked;
    struct describe_user_scram_credentials_response response;
    if (!describe_user_scram_credentials_request_decode(&asked, request->version, request->body)) {
        return;
    }
    cluster_describe_credentials(&request->plan, &asked, &response);
    fuzz_request_commit(request);
    describe_user_scram_credentials_response_encode(&response, request->version, request->response);
}

static void serve_alter(struct fuzz_request *request)
{
    struct alter_user_scram_credentials_request asked;
    struct alter_user_scram_credentials_response response;
    if (!alter_user_scram_credentials_request_decode(&asked, request->version, request->body)) {
        return;
    }
    cluster_plan_alter_credentials(&request->plan, &tools, &asked, &response);
    fuzz_request_commit(request);
    alter_user_scram_credentials_response_encode(&response, request->version, request->response);
    for (int32_t i = 0; i < response.results_count; i++) {
        if (response.results[i].error_code == WIRE_ERROR_NONE) {
            check_accepted(request->metadata, &asked, response.results[i].user);
        }
    }
}

void fuzz_request_serve(struct fuzz_request *request)
{
    static void (*const kinds[])(struct fuzz_request *) = {serve_describe, serve_alter};
    kinds[request->kind % (sizeof kinds / sizeof kinds[0])](request);
}

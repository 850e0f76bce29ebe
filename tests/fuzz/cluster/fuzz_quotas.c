/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_quotas.c -- requests for quotas (requests.h).  Every stored quota must be a usable number
 * that a lookup finds.
 */
#include "base/assert.h"
#include "cluster/quota.h"
#include "fuzz/cluster/requests.h"

#include <math.h>

static void check_quota(const struct cluster_metadata *metadata, const struct cluster_quota *quota)
{
    const struct wire_string *names = quota->entity.names;
    int key = 0;
    while (key < CLUSTER_QUOTA_KEYS && quota->values[key] == 0) {
        key++;
    }
    ensure(key < CLUSTER_QUOTA_KEYS && isfinite(quota->values[key]) && quota->values[key] > 0);
    if (quota->entity.has[CLUSTER_ENTITY_IP]) {
        struct cluster_address address = {0};
        (void)cluster_address_parse(&address, names[CLUSTER_ENTITY_IP]);
        ensure(cluster_quota_of_address(metadata, &address) == quota->values[key]);
    } else {
        struct cluster_quota_limit limit = cluster_quota_of_client(
            metadata, key, names[CLUSTER_ENTITY_USER], names[CLUSTER_ENTITY_CLIENT_ID]);
        ensure(limit.value > 0);
    }
}

static void serve_describe(struct fuzz_request *request)
{
    struct describe_client_quotas_request asked;
    struct describe_client_quotas_response response;
    if (!describe_client_quotas_request_decode(&asked, request->version, request->body)) {
        return;
    }
    cluster_describe_quotas(&request->plan, &asked, &response);
    fuzz_request_commit(request);
    describe_client_quotas_response_encode(&response, request->version, request->response);
}

static void serve_alter(struct fuzz_request *request)
{
    struct alter_client_quotas_request asked;
    struct alter_client_quotas_response response;
    if (!alter_client_quotas_request_decode(&asked, request->version, request->body)) {
        return;
    }
    cluster_plan_alter_quotas(&request->plan, &asked, &response);
    fuzz_request_commit(request);
    alter_client_quotas_response_encode(&response, request->version, request->response);
    ensure(!asked.validate_only || request->plan.change_count == 0);
    const struct cluster_quota *quota = NULL;
    while ((quota = cluster_quota_next(request->metadata, quota)) != NULL) {
        check_quota(request->metadata, quota);
    }
}

void fuzz_request_serve(struct fuzz_request *request)
{
    static void (*const kinds[])(struct fuzz_request *) = {serve_describe, serve_alter};
    kinds[request->kind % (sizeof kinds / sizeof kinds[0])](request);
}

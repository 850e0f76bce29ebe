/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_acls.c -- requests for ACLs (requests.h).  The table and its decisions must agree with the
 * responses.
 */
#include "base/assert.h"
#include "cluster/acl.h"
#include "fuzz/cluster/requests.h"

/* An ACL must decide the question that is made of its own fields. */
static void check_decision(const struct acl_table *table, const struct acl *acl)
{
    struct cluster_block block = {0};
    bool has_clients =
        wire_string_equal(acl->host, ACL_WILDCARD) || cluster_block_parse(&block, acl->host);
    struct acl_question question = {acl->principal, block.address, acl->operation,
                                    acl->resource_type, acl->resource_name};
    struct acl_decision decision = acl_decide(table, &question);
    ensure(!has_clients || decision.reason != NULL);
    ensure(!has_clients || acl->permission == ACL_PERMISSION_ALLOW || !decision.is_allowed);
    ensure(!decision.is_allowed || acl_decide_any(table, &question).is_allowed);
}

static void serve_describe(struct fuzz_request *request)
{
    struct describe_acls_request asked;
    struct describe_acls_response response;
    if (!describe_acls_request_decode(&asked, request->version, request->body)) {
        return;
    }
    cluster_describe_acls(&request->plan, &asked, &response);
    fuzz_request_commit(request);
    describe_acls_response_encode(&response, request->version, request->response);
}

static void serve_create(struct fuzz_request *request)
{
    struct create_acls_request asked;
    struct create_acls_response response;
    if (!create_acls_request_decode(&asked, request->version, request->body)) {
        return;
    }
    cluster_plan_create_acls(&request->plan, &asked, &response);
    fuzz_request_commit(request);
    create_acls_response_encode(&response, request->version, request->response);
    for (int32_t i = 0; i < asked.creations_count; i++) {
        const struct create_acls_request_acl_creation *each = &asked.creations[i];
        struct acl acl = {each->principal,      each->resource_name,         each->host,
                          each->resource_type,  each->resource_pattern_type, each->operation,
                          each->permission_type};
        bool is_created = response.results[i].error_code == WIRE_ERROR_NONE;
        ensure(acl_table_contains(cluster_acls(request->metadata), &acl) == is_created);
        if (is_created) {
            check_decision(cluster_acls(request->metadata), &acl);
        }
    }
}

static void serve_delete(struct fuzz_request *request)
{
    struct delete_acls_request asked;
    struct delete_acls_response response;
    if (!delete_acls_request_decode(&asked, request->version, request->body)) {
        return;
    }
    cluster_plan_delete_acls(&request->plan, &asked, &response);
    fuzz_request_commit(request);
    delete_acls_response_encode(&response, request->version, request->response);
    size_t removed = request->plan.change_count;
    cluster_plan_delete_acls(&request->plan, &asked, &response);
    ensure(request->plan.change_count == removed); /* the filters match nothing any more */
}

void fuzz_request_serve(struct fuzz_request *request)
{
    static void (*const kinds[])(struct fuzz_request *) = {serve_describe, serve_create,
                                                           serve_delete};
    kinds[request->kind % (sizeof kinds / sizeof kinds[0])](request);
}

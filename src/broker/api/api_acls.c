/* SPDX-License-Identifier: Apache-2.0
 *
 * api_acls.c -- DescribeAcls on any broker; CreateAcls and DeleteAcls on the controller leader.
 *
 * Locality: see security_request.h.
 */
#include "broker/api/api.h"
#include "broker/api/security_request.h"

static int64_t decode_describe(void *body, int16_t version, struct wire_cursor *cursor)
{
    struct describe_acls_request *asked = body;
    return describe_acls_request_decode(asked, version, cursor) ? 1 : 0;
}

static void plan_describe(const struct request *request, const void *body,
                          struct security_plan *plan, struct wire_writer *writer)
{
    struct describe_acls_response response;
    cluster_describe_acls(plan, body, &response);
    describe_acls_response_encode(&response, request->version, writer);
}

void api_describe_acls(struct request *request)
{
    static const struct security_request_type type = {
        .body_bytes = sizeof(struct describe_acls_request),
        .decode = decode_describe,
        .plan = plan_describe,
        .needs_authorization = true,
    };
    security_request_describe(request, &type);
}

static int64_t decode_create(void *body, int16_t version, struct wire_cursor *cursor)
{
    struct create_acls_request *asked = body;
    return create_acls_request_decode(asked, version, cursor) ? asked->creations_count : 0;
}

static void plan_create(const struct request *request, const void *body, struct security_plan *plan,
                        struct wire_writer *writer)
{
    struct create_acls_response response;
    cluster_plan_create_acls(plan, body, &response);
    create_acls_response_encode(&response, request->version, writer);
}

void api_create_acls(struct request *request)
{
    static const struct security_request_type type = {
        .body_bytes = sizeof(struct create_acls_request),
        .decode = decode_create,
        .plan = plan_create,
        .needs_authorization = true,
    };
    security_request_alter(request, &type);
}

static int64_t decode_delete(void *body, int16_t version, struct wire_cursor *cursor)
{
    struct delete_acls_request *asked = body;
    return delete_acls_request_decode(asked, version, cursor) ? asked->filters_count : 0;
}

static void plan_delete(const struct request *request, const void *body, struct security_plan *plan,
                        struct wire_writer *writer)
{
    struct delete_acls_response response;
    cluster_plan_delete_acls(plan, body, &response);
    delete_acls_response_encode(&response, request->version, writer);
}

void api_delete_acls(struct request *request)
{
    static const struct security_request_type type = {
        .body_bytes = sizeof(struct delete_acls_request),
        .decode = decode_delete,
        .plan = plan_delete,
        .needs_authorization = true,
    };
    security_request_alter(request, &type);
}

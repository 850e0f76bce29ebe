/* SPDX-License-Identifier: Apache-2.0
 *
 * api_client_quotas.c -- DescribeClientQuotas on any broker; AlterClientQuotas on the controller
 * leader (KIP-546).
 *
 * Locality: see security_request.h.
 */
#include "broker/api/api.h"
#include "broker/api/security_request.h"

static int64_t decode_describe(void *body, int16_t version, struct wire_cursor *cursor)
{
    struct describe_client_quotas_request *asked = body;
    return describe_client_quotas_request_decode(asked, version, cursor) ? asked->components_count
                                                                         : 0;
}

static void plan_describe(const struct request *request, const void *body,
                          struct security_plan *plan, struct wire_writer *writer)
{
    struct describe_client_quotas_response response;
    cluster_describe_quotas(plan, body, &response);
    describe_client_quotas_response_encode(&response, request->version, writer);
}

void api_describe_client_quotas(struct request *request)
{
    static const struct security_request_type type = {
        .body_bytes = sizeof(struct describe_client_quotas_request),
        .decode = decode_describe,
        .plan = plan_describe,
    };
    security_request_describe(request, &type);
}

static int64_t count_names(const struct alter_client_quotas_request *asked)
{
    int64_t count = asked->entries_count;
    for (int32_t i = 0; i < asked->entries_count; i++) {
        count += (int64_t)asked->entries[i].entity_count + asked->entries[i].ops_count;
    }
    return count;
}

static int64_t decode_alter(void *body, int16_t version, struct wire_cursor *cursor)
{
    struct alter_client_quotas_request *asked = body;
    return alter_client_quotas_request_decode(asked, version, cursor) ? count_names(asked) : 0;
}

static void plan_alter(const struct request *request, const void *body, struct security_plan *plan,
                       struct wire_writer *writer)
{
    struct alter_client_quotas_response response;
    cluster_plan_alter_quotas(plan, body, &response);
    alter_client_quotas_response_encode(&response, request->version, writer);
}

void api_alter_client_quotas(struct request *request)
{
    static const struct security_request_type type = {
        .body_bytes = sizeof(struct alter_client_quotas_request),
        .decode = decode_alter,
        .plan = plan_alter,
    };
    security_request_alter(request, &type);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_client_quotas.c -- DescribeClientQuotas on any broker; AlterClientQuotas on the controller
 * leader (KIP-546).
 *
 * Locality: see security_request.h.
 */
#include "broker/api/api.h"
#include "broker/api/security/security_request.h"

void api_describe_client_quotas(struct request *request,
                                struct describe_client_quotas_request *body)
{
    struct security_plan plan;
    struct describe_client_quotas_response response;
    security_request_describe(request, false, &plan);
    cluster_describe_quotas(&plan, body, &response);
    describe_client_quotas_respond(request, &response);
    security_plan_free(&plan);
}

static void plan_alter(const struct request *request, const void *body, struct security_plan *plan,
                       union security_response *response)
{
    (void)request;
    cluster_plan_alter_quotas(plan, body, &response->quotas);
}

static void respond_alter(struct request *request, const union security_response *response)
{
    alter_client_quotas_respond(request, &response->quotas);
}

void api_alter_client_quotas(struct request *request, struct alter_client_quotas_request *body)
{
    static const struct security_request_type type = {.plan = plan_alter, .respond = respond_alter};
    security_request_alter(request, &type, body);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_acls.c -- DescribeAcls on any broker; CreateAcls and DeleteAcls on the controller leader.
 *
 * Locality: see security_request.h.
 */
#include "broker/api/api.h"
#include "broker/api/security/security_request.h"

void api_describe_acls(struct request *request, struct describe_acls_request *body)
{
    struct security_plan plan;
    struct describe_acls_response response;
    security_request_describe(request, true, &plan);
    cluster_describe_acls(&plan, body, &response);
    describe_acls_respond(request, &response);
    security_plan_free(&plan);
}

static void plan_create(const struct request *request, const void *body, struct security_plan *plan,
                        union security_response *response)
{
    (void)request;
    cluster_plan_create_acls(plan, body, &response->create_acls);
}

static void respond_create(struct request *request, const union security_response *response)
{
    create_acls_respond(request, &response->create_acls);
}

void api_create_acls(struct request *request, struct create_acls_request *body)
{
    static const struct security_request_type type = {
        .plan = plan_create, .respond = respond_create, .needs_acls = true};
    security_request_alter(request, &type, body);
}

static void plan_delete(const struct request *request, const void *body, struct security_plan *plan,
                        union security_response *response)
{
    (void)request;
    cluster_plan_delete_acls(plan, body, &response->delete_acls);
}

static void respond_delete(struct request *request, const union security_response *response)
{
    delete_acls_respond(request, &response->delete_acls);
}

void api_delete_acls(struct request *request, struct delete_acls_request *body)
{
    static const struct security_request_type type = {
        .plan = plan_delete, .respond = respond_delete, .needs_acls = true};
    security_request_alter(request, &type, body);
}

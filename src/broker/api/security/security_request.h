/* SPDX-License-Identifier: Apache-2.0
 *
 * security_request.h -- serves a request for ACLs, SCRAM credentials or quotas.
 *
 * A request that alters is a metadata write with one item, because cluster/security_plan.h puts all
 * its changes into one record.  The log then says who changed what.
 *
 * Locality: any shard; only shard 0 of the controller leader commits.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_API_SECURITY_SECURITY_REQUEST_H
#define BROKER_API_SECURITY_SECURITY_REQUEST_H

#include "broker/connection/request.h"
#include "cluster/security_plan.h"

union security_response {
    struct create_acls_response create_acls;
    struct delete_acls_response delete_acls;
    struct alter_client_quotas_response quotas;
    struct alter_user_scram_credentials_response credentials;
};

struct security_request_type {
    /* Plans the request and fills in its response.  Called again when the plan is refused later. */
    void (*plan)(const struct request *request, const void *body, struct security_plan *plan,
                 union security_response *response);
    void (*respond)(struct request *request, const union security_response *response);
    bool needs_acls; /* refused unless the broker enforces ACLs */
};

/* Begins the plan of a request that describes.  The plan has a refusal when the request may not be
 * served.  The caller frees the plan after responding. */
void security_request_describe(const struct request *request, bool needs_acls,
                               struct security_plan *plan);
void security_request_alter(struct request *request, const struct security_request_type *type,
                            const void *body);

#endif

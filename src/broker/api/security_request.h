/* SPDX-License-Identifier: Apache-2.0
 *
 * security_request.h -- serves a request for ACLs, SCRAM credentials or quotas.
 *
 * The steps are the same for all of them: check the sender's right, plan (cluster/security_plan.h),
 * commit the record, log who changed what, wait for the live brokers, respond.
 *
 * Locality: any shard; only shard 0 of the controller leader commits.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_API_SECURITY_REQUEST_H
#define BROKER_API_SECURITY_REQUEST_H

#include "broker/connection/request.h"
#include "cluster/security_plan.h"

struct security_request_type {
    size_t body_bytes; /* size of the decoded request */
    /* Returns the number of items that the request names.  Errors stay in the cursor. */
    int64_t (*decode)(void *body, int16_t version, struct wire_cursor *cursor);
    /* Plans the request and encodes its response.  Called again when the plan is refused later. */
    void (*plan)(const struct request *request, const void *body, struct security_plan *plan,
                 struct wire_writer *response);
    bool needs_authorization; /* refused unless the broker enforces ACLs */
};

void security_request_describe(struct request *request, const struct security_request_type *type);
void security_request_alter(struct request *request, const struct security_request_type *type);

#endif

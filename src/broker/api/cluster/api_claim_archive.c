/* SPDX-License-Identifier: Apache-2.0
 *
 * api_claim_archive.c -- ClaimArchive (1048): an operator makes the cluster the owner of its
 * archive.
 *
 * The response leaves when the claim is committed.  The controller leader then stores its marker.
 *
 * Locality: shard 0 of the controller leader; other brokers respond with NOT_CONTROLLER.
 */
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/controller/metadata_write.h"
#include "broker/ownership/archive_owner.h"
#include "broker/state/broker_shard.h"
#include "wire/claim_archive.h"

static void plan_claim(struct metadata_write *write, uint32_t item, struct metadata_plan *plan)
{
    const struct claim_archive_request *body = write->body;
    struct broker_shard *shard = write->request->shard;
    (void)item;
    if (shard->store == NULL) {
        plan->problem = (struct cluster_problem){WIRE_ERROR_INVALID_CONFIG,
                                                 "the controller leader has no archive_url"};
    } else if (!body->validate_only) {
        archive_owner_write_takeover(shard, &plan->record);
    }
}

static void audit_claim(struct metadata_write *write, uint32_t item,
                        const struct cluster_change *change)
{
    (void)item;
    (void)change;
    audit_change(write->request, "claimed the archive");
}

static void respond(struct metadata_write *write)
{
    struct claim_archive_response response = {0};
    metadata_result_put(&response, &write->results[0]);
    if (response.error_code == WIRE_ERROR_NONE) {
        response.ownership = (int8_t)archive_reported_ownership(write->request->shard);
    }
    claim_archive_respond(write->request, &response);
}

void api_claim_archive(struct request *request, struct claim_archive_request *body)
{
    static const struct metadata_write_type type = {
        .plan = plan_claim, .committed = audit_claim, .respond = respond};
    struct metadata_write *write = metadata_write_new(&type, request, body, 1);
    if (write != NULL) {
        metadata_write_run(write);
    }
}

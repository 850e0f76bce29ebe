/* SPDX-License-Identifier: Apache-2.0
 *
 * api_restore_metadata.c -- RestoreMetadata (1040): brings back the users of a back-up, and skips
 * the producer ids of its cluster.
 *
 * A producer may outlive its cluster.  If a new producer got the same id, a partition would take
 * the batches of one for retries of the other.
 *
 * Locality: shard 0 of the controller leader; other brokers respond with NOT_CONTROLLER.
 */
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/controller/metadata_write.h"
#include "broker/state/broker_shard.h"
#include "cluster/producer_ids.h"
#include "cluster/security_plan.h"
#include "wire/restore_metadata.h"

enum item { PRODUCER_IDS, CREDENTIALS, ITEMS };

static void plan_item(struct metadata_write *write, uint32_t item, struct metadata_plan *plan)
{
    const struct restore_metadata_request *body = write->body;
    const struct broker_shard *shard = write->request->shard;
    int64_t next_id = cluster_next_producer_id(shard->metadata);
    if (item == CREDENTIALS) {
        uint8_t secret[CLUSTER_SECRET_BYTES];
        io_random_secure(shard->loop, secret, sizeof secret);
        cluster_plan_restore_credentials(shard->metadata, body, secret, &plan->record,
                                         &plan->problem);
    } else if (body->next_producer_id > next_id) {
        cluster_plan_skip_producer_ids((uint64_t)(body->next_producer_id - next_id), &plan->record);
    }
}

static void audit_item(struct metadata_write *write, uint32_t item,
                       const struct cluster_change *change)
{
    (void)change;
    audit_change(write->request, "%s of a backup",
                 item == CREDENTIALS ? "added the users" : "skipped producer ids");
}

static void respond(struct metadata_write *write)
{
    struct restore_metadata_response response = {
        .next_producer_id = -1, .is_super_user = !access_depends_on_acls(write->request)};
    bool has_ids = write->results[PRODUCER_IDS].error == WIRE_ERROR_NONE;
    metadata_result_put(&response, &write->results[has_ids ? CREDENTIALS : PRODUCER_IDS]);
    if (has_ids) {
        response.next_producer_id = cluster_next_producer_id(write->request->shard->metadata);
    }
    restore_metadata_respond(write->request, &response);
}

void api_restore_metadata(struct request *request, struct restore_metadata_request *body)
{
    static const struct metadata_write_type type = {
        .plan = plan_item, .committed = audit_item, .respond = respond};
    struct metadata_write *write = metadata_write_new(&type, request, body, ITEMS);
    if (write != NULL) {
        write->awaits_brokers = body->credentials_count > 0;
        metadata_write_run(write);
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_unregister_broker.c -- UnregisterBroker (64) and RecommissionBroker (1011): an operator
 * removes a broker from the cluster, or cancels the removal.
 *
 * The response leaves when the change is committed.  The controller unregisters the broker later,
 * when all its replicas have moved (controller_maintenance.h).
 *
 * Locality: shard 0 of the controller leader; other brokers respond with NOT_CONTROLLER.
 */
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/controller/metadata_write.h"
#include "broker/state/broker_shard.h"
#include "wire/recommission_broker.h"
#include "wire/unregister_broker.h"

static bool is_removal(const struct metadata_write *write)
{
    return write->request->configuration->type == UNREGISTER_BROKER_TYPE;
}

static void plan_broker(struct metadata_write *write, uint32_t item, struct metadata_plan *plan)
{
    const struct cluster_metadata *metadata = write->request->shard->metadata;
    int32_t requested_id = *(const int32_t *)write->body;
    uint32_t broker_id = requested_id > 0 ? (uint32_t)requested_id : 0;
    (void)item;
    if (is_removal(write)) {
        cluster_plan_decommission_broker(metadata, broker_id, &plan->record, &plan->problem);
    } else {
        cluster_plan_recommission_broker(metadata, broker_id, &plan->record, &plan->problem);
    }
}

static void audit_broker(struct metadata_write *write, uint32_t item,
                         const struct cluster_change *change)
{
    (void)item;
    if (change->kind == CLUSTER_CHANGE_BROKER) {
        audit_change(write->request, "%s the removal of broker %u",
                     is_removal(write) ? "ordered" : "cancelled", change->broker_id);
    }
}

static void respond(struct metadata_write *write)
{
    if (is_removal(write)) {
        struct unregister_broker_response response = {0};
        metadata_result_put(&response, &write->results[0]);
        unregister_broker_respond(write->request, &response);
    } else {
        struct recommission_broker_response response = {0};
        metadata_result_put(&response, &write->results[0]);
        recommission_broker_respond(write->request, &response);
    }
}

static void run(struct request *request, const int32_t *broker_id)
{
    static const struct metadata_write_type type = {
        .plan = plan_broker, .committed = audit_broker, .respond = respond};
    struct metadata_write *write = metadata_write_new(&type, request, broker_id, 1);
    if (write != NULL) {
        metadata_write_run(write);
    }
}

void api_unregister_broker(struct request *request, struct unregister_broker_request *body)
{
    run(request, &body->broker_id);
}

void api_recommission_broker(struct request *request, struct recommission_broker_request *body)
{
    run(request, &body->broker_id);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_drain_broker.c -- DrainBroker (1046): an operator takes the leaderships from a broker, or
 * lets it lead again.
 *
 * The response leaves when the mark is committed.  The broker then transfers its leaderships
 * (fitness/leader_drain.h).
 *
 * Locality: shard 0 of the controller leader; other brokers respond with NOT_CONTROLLER.
 */
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/controller/metadata_write.h"
#include "broker/state/broker_shard.h"
#include "wire/drain_broker.h"

static void plan_drain(struct metadata_write *write, uint32_t item, struct metadata_plan *plan)
{
    const struct drain_broker_request *body = write->body;
    enum cluster_drain drain =
        body->ends_at_restart ? CLUSTER_DRAIN_UNTIL_RESTART : CLUSTER_DRAIN_LASTING;
    (void)item;
    cluster_plan_drain_broker(
        write->request->shard->metadata, body->broker_id > 0 ? (uint32_t)body->broker_id : 0,
        body->is_drained ? drain : CLUSTER_DRAIN_NONE, &plan->record, &plan->problem);
}

static void audit_drain(struct metadata_write *write, uint32_t item,
                        const struct cluster_change *change)
{
    const struct drain_broker_request *body = write->body;
    (void)item;
    if (change->kind == CLUSTER_CHANGE_BROKER) {
        audit_change(write->request, "%s broker %u", body->is_drained ? "drained" : "undrained",
                     change->broker_id);
    }
}

static void respond(struct metadata_write *write)
{
    struct drain_broker_response response = {0};
    metadata_result_put(&response, &write->results[0]);
    drain_broker_respond(write->request, &response);
}

void api_drain_broker(struct request *request, struct drain_broker_request *body)
{
    static const struct metadata_write_type type = {
        .plan = plan_drain, .committed = audit_drain, .respond = respond};
    struct metadata_write *write = metadata_write_new(&type, request, body, 1);
    if (write != NULL) {
        metadata_write_run(write);
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_allocate_producer_ids.c -- AllocateProducerIds (1007), on the controller leader: gives a
 * broker a block of producer ids.
 *
 * The controller commits the block before it responds, so no id is given twice.
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/controller/metadata_write.h"
#include "broker/state/broker_shard.h"
#include "wire/allocate_producer_ids.h"

struct allocation {
    struct metadata_write write;
    struct allocate_producer_ids_response response;
};

static void plan_block(struct metadata_write *write, uint32_t item, struct metadata_plan *plan)
{
    const struct allocate_producer_ids_request *body = write->body;
    (void)item;
    cluster_plan_allocate_producer_ids(write->request->shard->metadata, body->broker_id,
                                       body->count, &plan->record, &plan->problem);
}

static void take_block(struct metadata_write *write, uint32_t item,
                       const struct cluster_change *change)
{
    struct allocation *allocation = container_of(write, struct allocation, write);
    (void)item;
    allocation->response.first_id = change->producer_id_first;
    allocation->response.count = change->producer_id_count;
}

static void respond(struct metadata_write *write)
{
    struct allocation *allocation = container_of(write, struct allocation, write);
    allocation->response.error_code = (int16_t)write->results[0].error;
    allocate_producer_ids_respond(write->request, &allocation->response);
}

void api_allocate_producer_ids(struct request *request, struct allocate_producer_ids_request *body)
{
    static const struct metadata_write_type type = {
        .plan = plan_block, .committed = take_block, .respond = respond};
    struct allocation *allocation = request_allocate(request, 1, sizeof *allocation);
    if (allocation == NULL || !metadata_write_init(&allocation->write, &type, request, body, 1)) {
        return;
    }
    allocate_producer_ids_response_init(&allocation->response);
    if (body->broker_id != request->peer_broker_id) {
        metadata_write_refuse(&allocation->write, WIRE_ERROR_INVALID_REQUEST, NULL);
    }
    metadata_write_run(&allocation->write);
}

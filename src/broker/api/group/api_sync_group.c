/* SPDX-License-Identifier: Apache-2.0
 *
 * api_sync_group.c -- SyncGroup: responds when the generation's assignment is committed.
 *
 * Locality: the shard of the request; perform and synced on the coordinator's.
 */
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "consumer/classic/classic.h"
#include "wire/sync_group.h"

#define PROTOCOL_MIN_VERSION 5 /* from this version on a member names the protocol of its group */

struct sync_work {
    struct coordinator_call call; /* first */
    struct consumer_sync sync;
};

static void respond(struct coordinator_call *call)
{
    const struct consumer_sync *sync = &container_of(call, struct sync_work, call)->sync;
    const struct sync_group_response response = {
        .error_code = (int16_t)call->item.head.error,
        .protocol_type = sync->response_protocol_type,
        .protocol_name = sync->response_protocol,
        .assignment = sync->assignment,
    };
    sync_group_respond(call->request, &response);
}

static void synced(struct consumer_sync *sync)
{
    group_member_done(sync->context, sync->error);
}

static void perform(struct coordinator_item *item, void *table)
{
    struct consumer_sync *sync = &container_of(item, struct sync_work, call.item)->sync;
    sync->arena = coordinator_item_arena(item);
    consumer_sync(table, sync);
}

void api_sync_group(struct request *request, struct sync_group_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    struct consumer_assignment *assignments =
        request_allocate(request, (size_t)body->assignments_count, sizeof *assignments);
    struct sync_work *work =
        assignments != NULL ? coordinator_call_new(request, body, sizeof *work) : NULL;
    if (work == NULL) {
        return;
    }
    for (int32_t i = 0; i < body->assignments_count; i++) {
        assignments[i].member_id = body->assignments[i].member_id;
        assignments[i].assignment = body->assignments[i].assignment;
    }
    work->sync = (struct consumer_sync){
        .group_id = body->group_id,
        .member_id = body->member_id,
        .instance_id = body->group_instance_id,
        .protocol_type = body->protocol_type,
        .protocol = body->protocol_name,
        .generation = body->generation_id,
        .assignments = assignments,
        .assignment_count = body->assignments_count,
        .done = synced,
        .context = &work->call.item,
        .response_protocol = wire_string_from(NULL),
        .response_protocol_type = wire_string_from(NULL),
    };
    if (request->version >= PROTOCOL_MIN_VERSION &&
        (body->protocol_type.length < 0 || body->protocol_name.length < 0)) {
        work->call.item.head.error = WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL;
        respond(&work->call);
    } else {
        group_member_send(&work->call, &operation, body->group_id, respond);
    }
}

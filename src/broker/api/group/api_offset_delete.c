/* SPDX-License-Identifier: Apache-2.0
 *
 * api_offset_delete.c -- OffsetDelete (KIP-496): deletes single committed offsets of a consumer
 * group.
 *
 * Locality: the shard of the request; perform and deleted on the coordinator's.
 */
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "wire/offset_delete.h"

struct offset_delete_work {
    struct coordinator_call call; /* first; an error stands for all offsets */
    struct consumer_group_delete deletion;
    struct offset_delete_response response;
};

static void respond(struct coordinator_call *call)
{
    struct offset_delete_work *work = container_of(call, struct offset_delete_work, call);
    struct offset_delete_response *response = &work->response;
    const struct consumer_offset *offset = work->deletion.offsets;
    response->error_code = (int16_t)call->item.head.error;
    if (response->error_code != WIRE_ERROR_NONE) {
        response->topics_count = 0;
    }
    for (int32_t i = 0; i < response->topics_count; i++) {
        bool is_changed = false;
        for (int32_t j = 0; j < response->topics[i].partitions_count; j++, offset++) {
            response->topics[i].partitions[j].error_code =
                (int16_t)(offset->is_denied ? offset_denial(call->request, offset) : offset->error);
            is_changed = is_changed || offset->error == WIRE_ERROR_NONE;
        }
        if (is_changed) {
            struct wire_string name = response->topics[i].name;
            audit_change(call->request, "deleted offsets for topic %.*s of consumer group %.*s",
                         name.length, name.data, call->item.key.length, call->item.key.data);
        }
    }
    offset_delete_respond(call->request, response);
}

static void deleted(struct consumer_group_delete *deletion)
{
    coordinator_item_done(deletion->context, deletion->error);
}

static void perform(struct coordinator_item *item, void *table)
{
    consumer_group_delete(table,
                          &container_of(item, struct offset_delete_work, call.item)->deletion);
}

void api_offset_delete(struct request *request, struct offset_delete_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    struct consumer_offset *offsets =
        request_allocate(request, offset_delete_request_partitions(body), sizeof *offsets);
    struct offset_delete_work *work =
        offsets != NULL ? coordinator_call_new(request, body, sizeof *work) : NULL;
    if (work == NULL) {
        return;
    }
    if (!offset_delete_response_init_for(&work->response, body, &request->arena)) {
        request_drop_over_budget(request);
        return;
    }
    work->deletion = (struct consumer_group_delete){.group_id = body->group_id,
                                                    .offsets = offsets,
                                                    .done = deleted,
                                                    .context = &work->call.item};
    bool is_allowed = access_will_pass(request, ACCESS_GROUP, body->group_id);
    for (int32_t i = 0; is_allowed && i < body->topics_count; i++) {
        struct wire_string name = body->topics[i].name;
        bool is_denied = offsets_topic_is_denied(request, name);
        for (int32_t k = 0; k < body->topics[i].partitions_count; k++) {
            int32_t index = body->topics[i].partitions[k].partition_index;
            offsets[work->deletion.offset_count++] = (struct consumer_offset){
                .topic = name,
                .partition = index,
                .is_denied = is_denied || offset_is_struck(request, name, index)};
        }
    }
    group_member_send(&work->call, &operation, body->group_id, respond);
}

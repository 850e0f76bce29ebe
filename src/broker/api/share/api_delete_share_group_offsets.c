/* SPDX-License-Identifier: Apache-2.0
 *
 * api_delete_share_group_offsets.c -- DeleteShareGroupOffsets (KIP-932): deletes the state that a
 * share group without members has in topics.
 *
 * Locality: the shard of the request; perform and deleted on the coordinator's.
 */
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "broker/coordinator/share_host.h"
#include "consumer/share/share.h"
#include "wire/delete_share_group_offsets.h"

struct delete_work {
    struct coordinator_call call; /* first; an error stands for all topics */
    struct share_change change;
    struct delete_share_group_offsets_response response;
};

static void respond(struct coordinator_call *call)
{
    struct delete_work *work = container_of(call, struct delete_work, call);
    struct delete_share_group_offsets_response *response = &work->response;
    response->error_code = (int16_t)call->item.head.error;
    response->error_message = wire_string_from(share_host_explain(call->item.head.error));
    if (response->error_code != WIRE_ERROR_NONE) {
        response->responses_count = 0;
    }
    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct consumer_offset *topic = &work->change.offsets[i];
        response->responses[i].topic_id = topic->topic_id;
        response->responses[i].error_code = (int16_t)topic->error;
        if (topic->error == WIRE_ERROR_NONE) {
            audit_change(call->request, "deleted the state of share group %.*s in topic %.*s",
                         call->item.key.length, call->item.key.data, topic->topic.length,
                         topic->topic.data);
        }
    }
    delete_share_group_offsets_respond(call->request, response);
}

static void deleted(struct share_change *change)
{
    coordinator_item_done(&container_of(change, struct delete_work, change)->call.item,
                          change->error);
}

static void perform(struct coordinator_item *item, void *table)
{
    share_delete_topics(table, &container_of(item, struct delete_work, call.item)->change);
}

void api_delete_share_group_offsets(struct request *request,
                                    struct delete_share_group_offsets_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform,
                                                           .confirms_first = true};
    struct consumer_offset *topics =
        request_allocate(request, (size_t)body->topics_count, sizeof *topics);
    struct delete_work *work =
        topics != NULL ? coordinator_call_new(request, body, sizeof *work) : NULL;
    if (work == NULL) {
        return;
    }
    if (!delete_share_group_offsets_response_init_for(&work->response, body, &request->arena)) {
        request_drop_over_budget(request);
        return;
    }
    work->change = (struct share_change){.group_id = body->group_id,
                                         .offsets = topics,
                                         .offset_count = body->topics_count,
                                         .done = deleted};
    bool is_allowed = access_will_pass(request, ACCESS_GROUP, body->group_id);
    for (int32_t i = 0; is_allowed && i < body->topics_count; i++) {
        topics[i].topic = body->topics[i].topic_name;
        topics[i].error = access_check(request, ACCESS_TOPIC, topics[i].topic);
    }
    work->call.item.head.error = share_host_check_feature(request->shard);
    group_member_send(&work->call, &operation, body->group_id, respond);
}

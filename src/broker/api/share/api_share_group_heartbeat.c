/* SPDX-License-Identifier: Apache-2.0
 *
 * api_share_group_heartbeat.c -- ShareGroupHeartbeat (KIP-932): a share consumer joins, stays or
 * leaves, and learns its partitions.
 *
 * Locality: the shard of the request; perform and beat_done on the coordinator's.
 */
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "broker/coordinator/group_host.h"
#include "broker/coordinator/share_host.h"
#include "consumer/share/share.h"
#include "wire/share_group_heartbeat.h"

typedef struct share_group_heartbeat_response_topic_partitions assigned_topic;

struct beat_work {
    struct coordinator_call call; /* first */
    struct modern_heartbeat beat;
    char client_host[IO_ADDRESS_TEXT_SIZE];
};

static void respond(struct coordinator_call *call)
{
    const struct modern_heartbeat *beat = &container_of(call, struct beat_work, call)->beat;
    struct share_group_heartbeat_response response;
    share_group_heartbeat_response_init(&response);
    response.error_code = (int16_t)call->item.head.error;
    response.error_message =
        wire_string_from(beat->error == call->item.head.error ? beat->error_message : NULL);
    if (response.error_code == WIRE_ERROR_NONE) {
        int32_t count = beat->assignment.topic_count > 0 ? beat->assignment.topic_count : 0;
        assigned_topic *topics = request_allocate(call->request, (size_t)count, sizeof *topics);
        if (topics == NULL) {
            return;
        }
        for (int32_t i = 0; i < count; i++) {
            const struct modern_topic_partitions *from = &beat->assignment.topics[i];
            topics[i] = (assigned_topic){from->topic_id, from->partitions, from->partition_count};
        }
        response.member_id = beat->response_member_id;
        response.member_epoch = beat->response_epoch;
        response.heartbeat_interval_ms = beat->interval_ms;
        response.assignment_present = beat->assignment.topic_count >= 0;
        response.assignment.topic_partitions = topics;
        response.assignment.topic_partitions_count = count;
    }
    share_group_heartbeat_respond(call->request, &response);
}

static void beat_done(struct modern_heartbeat *beat)
{
    group_heartbeat_done(&container_of(beat, struct beat_work, beat)->call.item, beat->error);
}

static void perform(struct coordinator_item *item, void *table)
{
    struct beat_work *work = container_of(item, struct beat_work, call.item);
    work->beat.arena = coordinator_item_arena(item);
    share_heartbeat(table, &work->beat);
}

static enum wire_error beat_check(const struct request *request, struct modern_heartbeat *beat)
{
    enum wire_error error =
        group_host_heartbeat_error(share_host_check_feature(request->shard), beat->member_epoch);
    beat->error_message = share_host_explain(error);
    return error != WIRE_ERROR_NONE ? error : group_heartbeat_check(request, beat);
}

void api_share_group_heartbeat(struct request *request, struct share_group_heartbeat_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    struct beat_work *work = coordinator_call_new(request, body, sizeof *work);
    if (work == NULL) {
        return;
    }
    work->beat = (struct modern_heartbeat){
        .group_id = body->group_id,
        .member_id = body->member_id,
        .member_epoch = body->member_epoch,
        .rack = body->rack_id,
        .topics = body->subscribed_topic_names,
        .topic_count = body->subscribed_topic_names_count,
        .client_id = wire_string_or_empty(request->client_id),
        .client_host = group_member_host(request, work->client_host),
        .done = beat_done,
    };
    work->beat.error = beat_check(request, &work->beat);
    work->call.item.head.error = work->beat.error;
    coordinator_call_send(&work->call, &operation, body->group_id, respond);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_streams_group_heartbeat.c -- StreamsGroupHeartbeat (KIP-1071): a thread of Kafka Streams
 * joins, stays or leaves, and learns its tasks.
 *
 * When the coordinator misses internal topics, this broker sends CreateTopics in the name of the
 * member.  So the member's permissions and quota apply, and it learns why a topic was refused.
 *
 * Locality: the shard of the request, except for the section that says otherwise.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "broker/controller/forward.h"
#include "broker/coordinator/group_host.h"
#include "broker/state/broker_shard.h"
#include "cluster/cluster.h"
#include "consumer/streams/streams.h"

#include <stdio.h>

enum { CREATE_TOPICS_VERSION = 7, LEADER_WAIT_MS = 1000, DETAIL_BYTES = 2048 };

struct beat_work {
    struct coordinator_call call; /* first */
    struct streams_heartbeat beat;
    struct wire_writer kept; /* the response, which outlives the call's arena during a creation */
    char client_host[IO_ADDRESS_TEXT_SIZE];
};

/* ---- Internal topics ---- */

static bool is_refusal(const struct create_topics_response_creatable_topic_result *result)
{
    return result->error_code != WIRE_ERROR_NONE &&
           result->error_code != WIRE_ERROR_TOPIC_ALREADY_EXISTS &&
           result->error_code != WIRE_ERROR_REQUEST_TIMED_OUT;
}

/* Adds the first refusal to the status.  Later heartbeats repeat a creation that has failed. */
static void explain(struct wire_cursor *cursor, struct wire_string *status,
                    char detail[DETAIL_BYTES])
{
    struct create_topics_response response;
    bool is_known = create_topics_response_decode(&response, CREATE_TOPICS_VERSION, cursor);
    for (int32_t i = 0; is_known && i < response.topics_count; i++) {
        const struct create_topics_response_creatable_topic_result *result = &response.topics[i];
        if (is_refusal(result)) {
            struct wire_string reason =
                result->error_message.length > 0
                    ? result->error_message
                    : wire_string_from(wire_error_text((enum wire_error)result->error_code));
            snprintf(detail, DETAIL_BYTES, "%.*s The creation of %.*s failed: %.*s", status->length,
                     status->data, result->name.length, result->name.data, reason.length,
                     reason.data);
            *status = wire_string_from(detail);
            return;
        }
    }
}

static void created(void *context, enum wire_error error, struct wire_cursor *outcome)
{
    (void)error; /* the outcome is then empty */
    struct beat_work *work = context;
    struct request *request = work->call.request;
    struct buf *kept = wire_writer_take(&work->kept);
    struct streams_group_heartbeat_response response;
    struct wire_cursor cursor;
    char detail[DETAIL_BYTES];
    wire_cursor_init(&cursor, kept->data, kept->length_bytes, &request->arena);
    if (streams_group_heartbeat_response_decode(&response, request->version, &cursor)) {
        outcome->arena = &request->arena;
        explain(outcome, &response.status[0].status_detail, detail);
        streams_group_heartbeat_respond(request, &response);
    } else {
        request_drop_over_budget(request);
    }
    buf_release(kept);
}

/* With the timeout 0, the controller responds once it has committed the topics. */
static void create_topics(struct beat_work *work)
{
    struct wire_writer body;
    wire_writer_init(&work->kept, 1024);
    streams_group_heartbeat_response_encode(&work->beat.response, work->call.request->version,
                                            &work->kept);
    wire_writer_init(&body, 1024);
    work->beat.creation.timeout_ms = 0;
    create_topics_request_encode(&work->beat.creation, CREATE_TOPICS_VERSION, &body);
    forward_for_client(work->call.request, CREATE_TOPICS_TYPE, CREATE_TOPICS_VERSION, &body,
                       LEADER_WAIT_MS, created, work);
}

static void respond(struct coordinator_call *call)
{
    struct beat_work *work = container_of(call, struct beat_work, call);
    struct streams_group_heartbeat_response *response = &work->beat.response;
    const struct modern_heartbeat *common = &work->beat.common;
    enum wire_error error = call->item.head.error;
    if (error != WIRE_ERROR_NONE) {
        streams_group_heartbeat_response_init(response);
        response->error_code = (int16_t)error;
        response->error_message =
            wire_string_from(common->error == error ? common->error_message : NULL);
    } else if (work->beat.creation.topics_count > 0) {
        create_topics(work);
        return;
    }
    streams_group_heartbeat_respond(call->request, response);
}

/* ---- On the coordinator's shard ---- */

static void beat_done(struct modern_heartbeat *beat)
{
    struct coordinator_item *item = &container_of(beat, struct beat_work, beat.common)->call.item;
    group_heartbeat_done(item, beat->error);
}

static void perform(struct coordinator_item *item, void *table)
{
    struct beat_work *work = container_of(item, struct beat_work, call.item);
    work->beat.common.arena = coordinator_item_arena(item);
    streams_heartbeat(table, &work->beat);
}

/* ---- The request ---- */

/* Leaves an earlier error in place. */
static void check_topic(const struct request *request, struct wire_string name,
                        struct modern_heartbeat *beat)
{
    if (beat->error != WIRE_ERROR_NONE) {
        return;
    }
    if (cluster_topic_name_error(name.data, (size_t)name.length) != NULL) {
        beat->error = WIRE_ERROR_STREAMS_INVALID_TOPOLOGY;
        beat->error_message = "The topology has a topic with an invalid name.";
    } else if (internal_topic_has_name(request->shard->metadata, name)) {
        beat->error = WIRE_ERROR_STREAMS_INVALID_TOPOLOGY;
        beat->error_message = "The topology uses an internal topic of the brokers.";
    } else {
        beat->error = access_check(request, ACCESS_TOPIC, name);
    }
}

static void check_topics(const struct request *request,
                         const struct streams_group_heartbeat_request_subtopology *of,
                         struct modern_heartbeat *beat)
{
    for (int32_t i = 0; i < of->source_topics_count; i++) {
        check_topic(request, of->source_topics[i], beat);
    }
    for (int32_t i = 0; i < of->repartition_sink_topics_count; i++) {
        check_topic(request, of->repartition_sink_topics[i], beat);
    }
    for (int32_t i = 0; i < of->repartition_source_topics_count; i++) {
        check_topic(request, of->repartition_source_topics[i].name, beat);
    }
    for (int32_t i = 0; i < of->state_changelog_topics_count; i++) {
        check_topic(request, of->state_changelog_topics[i].name, beat);
    }
}

static void check(const struct request *request, const struct streams_group_heartbeat_request *body,
                  struct modern_heartbeat *beat)
{
    beat->error =
        group_host_heartbeat_error(group_host_check_streams(request->shard), body->member_epoch);
    if (beat->error == WIRE_ERROR_UNSUPPORTED_VERSION) {
        beat->error_message = GROUP_HOST_STREAMS_ARE_OFF;
    } else if (beat->error == WIRE_ERROR_NONE) {
        beat->error = access_check(request, ACCESS_GROUP, body->group_id);
    }
    for (int32_t i = 0; body->topology_present && i < body->topology.subtopologies_count; i++) {
        check_topics(request, &body->topology.subtopologies[i], beat);
    }
    if (beat->error == WIRE_ERROR_NONE && body->group_id.length == 0) {
        beat->error = WIRE_ERROR_INVALID_REQUEST;
        beat->error_message = "The request names no group.";
    }
}

void api_streams_group_heartbeat(struct request *request,
                                 struct streams_group_heartbeat_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    struct beat_work *work = coordinator_call_new(request, body, sizeof *work);
    if (work != NULL) {
        work->beat.body = body;
        work->beat.common.client_id = wire_string_or_empty(request->client_id);
        work->beat.common.client_host = group_member_host(request, work->client_host);
        work->beat.common.done = beat_done;
        check(request, body, &work->beat.common);
        work->call.item.head.error = work->beat.common.error;
        coordinator_call_send(&work->call, &operation, body->group_id, respond);
    }
}

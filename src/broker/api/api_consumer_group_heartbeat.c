/* SPDX-License-Identifier: Apache-2.0
 *
 * api_consumer_group_heartbeat.c -- ConsumerGroupHeartbeat (KIP-848): a member joins, stays or
 * leaves, and learns its partitions.
 *
 * Locality: the shard of the request, except for the section that says otherwise.
 */
#include "base/trace.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/member_host.h"
#include "broker/api/topic_match.h"
#include "broker/coordinator/coordinator_ask.h"
#include "broker/coordinator/coordinator_kind.h"
#include "broker/coordinator/group_host.h"
#include "broker/coordinator/offsets_topic.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/consumer_group_heartbeat.h"

enum { OWN_MEMBER_ID_MIN_VERSION = 1, MESSAGE_BYTES = 128 };

typedef struct consumer_group_heartbeat_response_topic_partitions assigned_topic;

struct beat_work {
    struct coordinator_ask ask;
    struct request *request;
    struct modern_heartbeat beat;
    char client_host[IO_ADDRESS_TEXT_SIZE];
    char message[MESSAGE_BYTES];
};

/* ---- The answer ---- */

/* Returns false when the arena is exhausted. */
static bool answer_member(struct beat_work *work,
                          struct consumer_group_heartbeat_response *response)
{
    const struct modern_assignment *assignment = &work->beat.assignment;
    response->member_id = work->beat.answer_member_id;
    response->member_epoch = work->beat.answer_epoch;
    response->heartbeat_interval_ms = work->beat.interval_ms;
    response->assignment_present = assignment->topic_count >= 0;
    if (assignment->topic_count <= 0) {
        return true;
    }
    assigned_topic *topics =
        arena_allocate_array(&work->ask.arena, (size_t)assignment->topic_count, sizeof *topics);
    for (int32_t i = 0; topics != NULL && i < assignment->topic_count; i++) {
        const struct modern_topic_partitions *from = &assignment->topics[i];
        topics[i] = (assigned_topic){from->topic_id, from->partitions, from->partition_count};
    }
    response->assignment.topic_partitions = topics;
    response->assignment.topic_partitions_count = assignment->topic_count;
    return topics != NULL;
}

static void beat_respond(struct coordinator_ask *ask)
{
    struct beat_work *work = container_of(ask, struct beat_work, ask);
    struct consumer_group_heartbeat_response response;
    consumer_group_heartbeat_response_init(&response);
    response.error_code = (int16_t)work->beat.error;
    response.error_message = topic_place_string(work->beat.error_message);
    if (work->beat.error == WIRE_ERROR_NONE && !answer_member(work, &response)) {
        coordinator_ask_free(ask);
        request_drop(work->request, "the response needs more memory than it may have");
        return;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 128);
    consumer_group_heartbeat_response_encode(&response, work->request->version, &writer);
    coordinator_ask_free(ask);
    request_respond(work->request, &writer);
}

/* ---- On the coordinator's shard ---- */

static void beat_return(struct coordinator_ask *ask, struct consumer_table *table)
{
    struct modern_heartbeat *beat = &container_of(ask, struct beat_work, ask)->beat;
    if (table == NULL) {
        beat->error = WIRE_ERROR_NOT_COORDINATOR;
        beat->error_message = NULL;
    }
    coordinator_ask_return(ask);
}

/* After a final error a client ends, or gives up its partitions.  A coordinator that was replaced
 * without noticing judges by an outdated group, so it must not send one. */
static void beat_done(struct modern_heartbeat *beat)
{
    if (beat->error == WIRE_ERROR_NONE || wire_error_is_retriable(beat->error)) {
        coordinator_ask_return(beat->context);
    } else {
        coordinator_ask_confirm(beat->context, beat_return);
    }
}

static const char *match_topics(struct modern_heartbeat *beat, struct wire_string pattern,
                                modern_topic_found *found, void *collector)
{
    struct beat_work *work = container_of(beat, struct beat_work, beat);
    const char *problem =
        topic_match(work->ask.performing, work->request, pattern, found, collector);
    if (problem == NULL) {
        return NULL;
    }
    snprintf(work->message, sizeof work->message,
             "The subscription is not a valid regular expression: %s.", problem);
    return work->message;
}

static void beat_perform(struct coordinator_ask *ask, struct consumer_table *table)
{
    if (table != NULL) {
        modern_heartbeat(table, &container_of(ask, struct beat_work, ask)->beat);
    } else {
        beat_return(ask, NULL);
    }
}

/* ---- The request ---- */

static void take_body(struct beat_work *work, const struct consumer_group_heartbeat_request *body,
                      struct modern_topic_partitions *owned)
{
    const struct request *request = work->request;
    for (int32_t i = 0; i < body->topic_partitions_count; i++) {
        owned[i].topic_id = body->topic_partitions[i].topic_id;
        owned[i].partitions = body->topic_partitions[i].partitions;
        owned[i].partition_count = body->topic_partitions[i].partitions_count;
    }
    work->beat = (struct modern_heartbeat){
        .group_id = body->group_id,
        .member_id = body->member_id,
        .member_epoch = body->member_epoch,
        .instance_id = body->instance_id,
        .rack = body->rack_id,
        .rebalance_timeout_ms = body->rebalance_timeout_ms,
        .topics = body->subscribed_topic_names,
        .topic_count = body->subscribed_topic_names_count,
        .pattern = body->subscribed_topic_regex,
        .assignor = body->server_assignor,
        .owned = {owned, body->topic_partitions_count},
        .client_id = request->client_id.length >= 0 ? request->client_id : wire_string_from(""),
        .client_host = member_host(request->client, work->client_host),
        .brings_member_id = request->version >= OWN_MEMBER_ID_MIN_VERSION,
        .match_topics = match_topics,
        .arena = &work->ask.arena,
        .done = beat_done,
        .context = &work->ask,
    };
}

static int64_t count_names(const struct consumer_group_heartbeat_request *body)
{
    int64_t partitions = 0;
    for (int32_t i = 0; i < body->topic_partitions_count; i++) {
        int32_t count = body->topic_partitions[i].partitions_count;
        partitions += count > 0 ? count : 1;
    }
    int64_t topics = body->subscribed_topic_names_count;
    return partitions > topics ? partitions : topics;
}

static bool is_offered(const struct broker_config *config, struct wire_string assignor)
{
    for (size_t i = 0; i < config->group_consumer_assignor_count; i++) {
        if (wire_string_equal(assignor, config->group_consumer_assignors[i])) {
            return true;
        }
    }
    return assignor.length < 0;
}

static void tell_feature_is_off(struct broker_shard *shard)
{
    uint64_t missed = 0;
    if (line_limit_allows_source(&shard->expulsion_lines, io_now_ns(shard->loop), LINE_LIMIT_SOURCE,
                                 &missed)) {
        trace_warn("Refused a consumer with group.protocol=consumer, because the feature "
                   "group.version is off: run flotilla cluster upgrade");
    }
}

static enum wire_error beat_check(const struct request *request, struct modern_heartbeat *beat)
{
    enum wire_error error = group_host_check_feature(request->shard);
    if (error == WIRE_ERROR_UNSUPPORTED_VERSION) {
        beat->error_message = GROUP_HOST_FEATURE_IS_OFF;
        tell_feature_is_off(request->shard);
    } else if (error == WIRE_ERROR_NONE) {
        error = access_check(request, ACCESS_GROUP, beat->group_id);
    }
    for (int32_t i = 0; error == WIRE_ERROR_NONE && i < beat->topic_count; i++) {
        error = access_check(request, ACCESS_TOPIC, beat->topics[i]);
    }
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (beat->group_id.length == 0) {
        beat->error_message = "The request names no group.";
        return WIRE_ERROR_INVALID_REQUEST;
    }
    if (!is_offered(request->shard->config, beat->assignor)) {
        beat->error_message = "The assignor is not among the broker's group.consumer.assignors.";
        return WIRE_ERROR_UNSUPPORTED_ASSIGNOR;
    }
    return WIRE_ERROR_NONE;
}

void api_consumer_group_heartbeat(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct consumer_group_heartbeat_request body;
    if (!consumer_group_heartbeat_request_decode(&body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    if (!request_names_fit(request, count_names(&body))) {
        return;
    }
    size_t count = body.topic_partitions_count > 0 ? (size_t)body.topic_partitions_count : 0;
    request->arena.limit_bytes += count * sizeof(struct modern_topic_partitions);
    struct modern_topic_partitions *owned =
        arena_allocate_array(&request->arena, count, sizeof *owned);
    struct beat_work *work = arena_allocate(&request->arena, sizeof *work);
    if (owned == NULL || work == NULL) {
        request_drop(request, "the request needs too much memory");
        return;
    }
    work->request = request;
    coordinator_ask_init(&work->ask, request->shard, NULL, beat_perform, beat_respond);
    take_body(work, &body, owned);
    work->beat.error = beat_check(request, &work->beat);
    uint64_t group = work->beat.error == WIRE_ERROR_NONE
                         ? coordinator_raft_group(request->shard, INTERNAL_TOPIC_OFFSETS,
                                                  body.group_id, &work->beat.error)
                         : 0;
    if (group != 0) {
        coordinator_ask_send(&work->ask, group);
    } else {
        beat_respond(&work->ask);
    }
}

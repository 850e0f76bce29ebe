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
#include "broker/api/group/group_request.h"
#include "broker/coordinator/group_host.h"
#include "broker/coordinator/pattern_job.h"
#include "broker/state/broker_shard.h"
#include "consumer/modern/modern.h"
#include "wire/consumer_group_heartbeat.h"

#include <stdio.h>
#include <string.h>

enum { OWN_MEMBER_ID_MIN_VERSION = 1, MESSAGE_BYTES = 128 };

typedef struct consumer_group_heartbeat_response_topic_partitions assigned_topic;

struct beat_work {
    struct coordinator_call call; /* first */
    struct modern_heartbeat beat;
    struct pattern_job match;
    bool must_match; /* the table has refused the heartbeat only until match is done */
    char client_host[IO_ADDRESS_TEXT_SIZE];
    char message[MESSAGE_BYTES];
};

static void respond(struct coordinator_call *call)
{
    const struct modern_heartbeat *beat = &container_of(call, struct beat_work, call)->beat;
    struct consumer_group_heartbeat_response response;
    consumer_group_heartbeat_response_init(&response);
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
    consumer_group_heartbeat_respond(call->request, &response);
}

/* ---- On the coordinator's shard ---- */

static void matched(struct pattern_job *job)
{
    coordinator_item_perform(&container_of(job, struct beat_work, match)->call.item.head);
}

/* Returns false when the arena is exhausted. */
static bool prepare_match(struct beat_work *work, const struct cluster_metadata *metadata,
                          struct wire_string expression)
{
    struct arena *arena = work->beat.arena;
    struct wire_string *names =
        arena_allocate_array(arena, cluster_topic_count(metadata), sizeof *names);
    work->match = (struct pattern_job){
        .expression = expression, .items = names, .item_bytes = sizeof *names, .done = matched};
    bool fits = names != NULL && coordinator_copy_text(arena, &work->match.expression);
    const struct cluster_topic *topic;
    for (size_t position = 0; fits && (topic = cluster_topic_next(metadata, &position)) != NULL;) {
        names[work->match.count] = (struct wire_string){topic->name, (int32_t)topic->name_length};
        fits = coordinator_copy_text(arena, &names[work->match.count++]);
    }
    return fits;
}

/* The first call only prepares the match.  The table gets the heartbeat again after the match. */
static const char *match_topics(struct modern_heartbeat *beat, struct wire_string pattern,
                                modern_topic_found *found, void *collector)
{
    struct beat_work *work = container_of(beat, struct beat_work, beat);
    const struct broker_shard *shard = scatter_item_shard(&work->call.item.head);
    const struct pattern_job *job = &work->match;
    if (job->expression.length != pattern.length ||
        memcmp(job->expression.data, pattern.data, (size_t)pattern.length) != 0) {
        work->must_match = true;
        if (!prepare_match(work, shard->metadata, pattern)) {
            work->match.items = NULL;
        }
        return "The match is pending.";
    }
    if (job->problem != NULL) {
        snprintf(work->message, sizeof work->message,
                 "The subscription is not a valid regular expression: %s.", job->problem);
        return work->message;
    }
    const struct wire_string *names = job->items;
    for (size_t i = 0; i < job->count; i++) {
        if (access_allows_on(shard, work->call.request, ACCESS_TOPIC, names[i])) {
            found(collector, names[i]);
        }
    }
    return NULL;
}

static void beat_done(struct modern_heartbeat *beat)
{
    struct beat_work *work = container_of(beat, struct beat_work, beat);
    struct coordinator_item *item = &work->call.item;
    if (work->must_match && work->match.items != NULL) {
        pattern_job_start(scatter_item_shard(&item->head), &work->match);
    } else if (work->must_match) { /* memory is short: the client tries again */
        coordinator_item_done(item, WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    } else {
        group_heartbeat_done(item, beat->error);
    }
}

static void perform(struct coordinator_item *item, void *table)
{
    struct beat_work *work = container_of(item, struct beat_work, call.item);
    work->must_match = false;
    work->beat.arena = coordinator_item_arena(item);
    modern_heartbeat(table, &work->beat);
}

/* ---- The request ---- */

static void take_body(struct beat_work *work, const struct consumer_group_heartbeat_request *body,
                      struct modern_topic_partitions *owned)
{
    const struct request *request = work->call.request;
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
        .client_id = wire_string_or_empty(request->client_id),
        .client_host = group_member_host(request, work->client_host),
        .brings_member_id = request->version >= OWN_MEMBER_ID_MIN_VERSION,
        .match_topics = match_topics,
        .done = beat_done,
    };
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

static void log_feature_is_off(struct broker_shard *shard)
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
    enum wire_error feature_error = group_host_check_feature(request->shard);
    enum wire_error error = group_host_heartbeat_error(feature_error, beat->member_epoch);
    if (feature_error == WIRE_ERROR_UNSUPPORTED_VERSION) {
        beat->error_message = GROUP_HOST_FEATURE_IS_OFF;
        log_feature_is_off(request->shard);
    } else if (error == WIRE_ERROR_NONE) {
        error = group_heartbeat_check(request, beat);
    }
    if (error == WIRE_ERROR_NONE && !is_offered(request->shard->config, beat->assignor)) {
        beat->error_message = "The assignor is not among the broker's group.consumer.assignors.";
        return WIRE_ERROR_UNSUPPORTED_ASSIGNOR;
    }
    return error;
}

void api_consumer_group_heartbeat(struct request *request,
                                  struct consumer_group_heartbeat_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    size_t count = body->topic_partitions_count > 0 ? (size_t)body->topic_partitions_count : 0;
    struct modern_topic_partitions *owned = request_allocate(request, count, sizeof *owned);
    struct beat_work *work =
        owned != NULL ? coordinator_call_new(request, body, sizeof *work) : NULL;
    if (work != NULL) {
        take_body(work, body, owned);
        work->beat.error = beat_check(request, &work->beat);
        work->call.item.head.error = work->beat.error;
        coordinator_call_send(&work->call, &operation, body->group_id, respond);
    }
}

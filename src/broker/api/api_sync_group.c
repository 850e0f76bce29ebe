/* SPDX-License-Identifier: Apache-2.0
 *
 * api_sync_group.c -- SyncGroup: responds when the generation's assignment is committed.
 *
 * Locality: the shard of the request; sync_group_perform and synced on the coordinator's.
 */
#include "broker/api/api.h"
#include "broker/coordinator/coordinator_ask.h"
#include "broker/coordinator/offsets_topic.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/sync_group.h"

#define PROTOCOL_MIN_VERSION                                                                       \
    5 /* from this version on a member names the protocol that it was                              \
       * told */

struct sync_work {
    struct coordinator_ask ask;
    struct request *request;
    struct consumer_sync sync;
};

/* ---- The answer ---- */

static void sync_group_respond(struct request *request, const struct consumer_sync *sync)
{
    struct sync_group_response response;
    sync_group_response_init(&response);
    response.error_code = (int16_t)sync->error;
    response.protocol_type = sync->answer_protocol_type;
    response.protocol_name = sync->answer_protocol;
    response.assignment = sync->assignment;
    struct wire_writer writer;
    wire_writer_init(&writer, 64 + (size_t)sync->assignment.length);
    sync_group_response_encode(&response, request->version, &writer);
    request_respond(request, &writer);
}

static void sync_group_answered(struct coordinator_ask *ask)
{
    struct sync_work *work = container_of(ask, struct sync_work, ask);
    struct coordinator_ask answer = work->ask; /* the request frees the memory of work */
    sync_group_respond(work->request, &work->sync);
    coordinator_ask_free(&answer);
}

/* ---- On the coordinator's shard ---- */

static void synced(struct consumer_sync *sync)
{
    coordinator_ask_return_to_member(sync->context, &sync->error);
}

static void sync_group_perform(struct coordinator_ask *ask, struct consumer_table *table)
{
    struct sync_work *work = container_of(ask, struct sync_work, ask);
    work->sync.arena = &ask->arena;
    work->sync.done = synced;
    work->sync.context = ask;
    if (table != NULL) {
        consumer_sync(table, &work->sync);
    } else {
        work->sync.error = WIRE_ERROR_NOT_COORDINATOR;
        coordinator_ask_return(ask);
    }
}

/* ---- The request ---- */

static bool sync_group_fill(struct sync_work *work, const struct sync_group_request *body)
{
    struct consumer_sync *sync = &work->sync;
    struct consumer_assignment *assignments = arena_allocate_array(
        &work->request->arena, (size_t)body->assignments_count, sizeof(assignments[0]));
    if (assignments == NULL) {
        return false;
    }
    for (int32_t i = 0; i < body->assignments_count; i++) {
        assignments[i].member_id = body->assignments[i].member_id;
        assignments[i].assignment = body->assignments[i].assignment;
    }
    sync->group_id = body->group_id;
    sync->member_id = body->member_id;
    sync->instance_id = body->group_instance_id;
    sync->protocol_type = body->protocol_type;
    sync->protocol = body->protocol_name;
    sync->generation = body->generation_id;
    sync->assignments = assignments;
    sync->assignment_count = body->assignments_count;
    sync->answer_protocol = topic_place_string(NULL);
    sync->answer_protocol_type = topic_place_string(NULL);
    return true;
}

void api_sync_group(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct sync_group_request body;
    if (!sync_group_request_decode(&body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    struct sync_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL) {
        request_drop(request, "the request needs too much memory");
        return;
    }
    work->request = request;
    if (!sync_group_fill(work, &body)) {
        request_drop(request, "more assignments than a request may name");
        return;
    }
    if (request->version >= PROTOCOL_MIN_VERSION &&
        (body.protocol_type.length < 0 || body.protocol_name.length < 0)) {
        work->sync.error = WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL;
        sync_group_respond(request, &work->sync);
        return;
    }
    coordinator_ask_init(&work->ask, request->shard, NULL, sync_group_perform, sync_group_answered);
    uint64_t group = offsets_topic_member_group(request, body.group_id, &work->sync.error);
    if (group == 0) {
        sync_group_respond(request, &work->sync);
        return;
    }
    coordinator_ask_send(&work->ask, group);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_offset_delete.c -- OffsetDelete (KIP-496): deletes single committed offsets of a consumer
 * group.
 *
 * Locality: the shard of the request; offset_delete_perform and offset_delete_deleted on the
 * coordinator's.
 */
#include "broker/api/api.h"
#include "broker/api/audit.h"
#include "broker/coordinator/coordinator_ask.h"
#include "broker/coordinator/offsets_topic.h"
#include "broker/state/broker_shard.h"
#include "wire/offset_delete.h"

struct offset_delete_work {
    struct coordinator_ask ask;
    struct request *request;
    struct offset_delete_request body;
    struct consumer_group_delete deletion;
};

/* ---- The answer ---- */

static void offset_delete_respond(struct offset_delete_work *work)
{
    struct request *request = work->request;
    const struct consumer_offset *offset = work->deletion.offsets;
    struct offset_delete_response response;
    offset_delete_response_init(&response);
    response.error_code = (int16_t)work->deletion.error;
    if (work->deletion.error ==
        WIRE_ERROR_NONE) { /* an error of the group stands for all offsets */
        request->arena.limit_bytes +=
            (size_t)work->deletion.offset_count * (sizeof(*response.topics->partitions) + 16) +
            (size_t)work->body.topics_count * (sizeof(*response.topics) + 16);
        if (!offset_delete_response_init_for(&response, &work->body, &request->arena)) {
            request_drop(request, "the response needs more memory than a request may have");
            return;
        }
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        bool is_changed = false;
        for (int32_t j = 0; j < response.topics[i].partitions_count; j++, offset++) {
            response.topics[i].partitions[j].error_code = (int16_t)offset->error;
            is_changed = is_changed || offset->error == WIRE_ERROR_NONE;
        }
        if (is_changed) {
            struct wire_string name = response.topics[i].name;
            audit_change(request, "deleted offsets for topic %.*s of consumer group %.*s",
                         name.length, name.data, work->body.group_id.length,
                         work->body.group_id.data);
        }
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    offset_delete_response_encode(&response, request->version, &writer);
    request_respond(request, &writer);
}

static void offset_delete_answered(struct coordinator_ask *ask)
{
    coordinator_ask_free(ask);
    offset_delete_respond(container_of(ask, struct offset_delete_work, ask));
}

/* ---- On the coordinator's shard ---- */

static void offset_delete_deleted(struct consumer_group_delete *deletion)
{
    coordinator_ask_return(deletion->context);
}

static void offset_delete_perform(struct coordinator_ask *ask, struct consumer_table *table)
{
    struct offset_delete_work *work = container_of(ask, struct offset_delete_work, ask);
    work->deletion.done = offset_delete_deleted;
    work->deletion.context = ask;
    if (table != NULL) {
        consumer_group_delete(table, &work->deletion);
    } else {
        work->deletion.error = WIRE_ERROR_NOT_COORDINATOR;
        coordinator_ask_return(ask);
    }
}

/* ---- The request ---- */

static bool offset_delete_fill(struct offset_delete_work *work)
{
    const struct offset_delete_request *body = &work->body;
    struct consumer_group_delete *deletion = &work->deletion;
    size_t count = offset_delete_request_partitions(body);
    work->request->arena.limit_bytes += count * (sizeof(deletion->offsets[0]) + 16);
    deletion->group_id = body->group_id;
    deletion->offsets =
        arena_allocate_array(&work->request->arena, count, sizeof(deletion->offsets[0]));
    for (int32_t i = 0; deletion->offsets != NULL && i < body->topics_count; i++) {
        bool is_denied = offsets_topic_denies(work->request, body->topics[i].name);
        for (int32_t k = 0; k < body->topics[i].partitions_count; k++) {
            deletion->offsets[deletion->offset_count++] =
                (struct consumer_offset){.topic = body->topics[i].name,
                                         .partition = body->topics[i].partitions[k].partition_index,
                                         .is_denied = is_denied};
        }
    }
    return deletion->offsets != NULL;
}

void api_offset_delete(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct offset_delete_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL) {
        request_drop(request, "the request needs too much memory");
        return;
    }
    if (!offset_delete_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    work->request = request;
    uint64_t group =
        offsets_topic_member_group(request, work->body.group_id, &work->deletion.error);
    if (group == 0) {
        offset_delete_respond(work);
        return;
    }
    if (!offset_delete_fill(work)) {
        request_drop(request, "more offsets than a request may name");
        return;
    }
    coordinator_ask_init(&work->ask, request->shard, NULL, offset_delete_perform,
                         offset_delete_answered);
    coordinator_ask_send(&work->ask, group);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_offset_commit.c -- OffsetCommit: responds when a majority has flushed the offsets.
 *
 * Locality: the shard of the request; offset_commit_perform and offset_commit_committed on the
 * coordinator's.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/audit.h"
#include "broker/coordinator/coordinator_ask.h"
#include "broker/coordinator/coordinator_kind.h"
#include "broker/coordinator/offsets_topic.h"
#include "broker/state/broker_shard.h"
#include "wire/offset_commit.h"

#define NOT_FOUND_MIN_VERSION 9

struct commit_work {
    struct coordinator_ask ask;
    struct request *request;
    struct offset_commit_request body;
    struct consumer_commit commit;
    enum wire_error member_error;          /* of a fenced member, else NONE */
    const struct consumer_offset *rewound; /* see find_rewind() */
};

/* ---- The answer ---- */

static void offset_commit_respond(struct commit_work *work)
{
    struct request *request = work->request;
    const struct consumer_offset *offset = work->commit.offsets;
    struct offset_commit_response response;
    request->arena.limit_bytes +=
        (size_t)work->commit.offset_count * (sizeof(*response.topics->partitions) + 16) +
        (size_t)work->body.topics_count * (sizeof(*response.topics) + 16);
    if (!offset_commit_response_init_for(&response, &work->body, &request->arena)) {
        request_drop(request, "the response needs more memory than a request may have");
        return;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        for (int32_t j = 0; j < response.topics[i].partitions_count; j++, offset++) {
            response.topics[i].partitions[j].error_code =
                (int16_t)(offset->is_denied ? WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED
                                            : offset->error);
        }
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    offset_commit_response_encode(&response, request->version, &writer);
    request_respond(request, &writer);
}

/* ---- On the coordinator's shard, and home ---- */

static void refuse_all(struct consumer_commit *commit, enum wire_error error)
{
    for (int32_t i = 0; i < commit->offset_count; i++) {
        commit->offsets[i].error = error;
    }
}

/* Fencing applies to all offsets of the request, so the first error is enough. */
static bool is_fenced(const struct consumer_commit *commit)
{
    return commit->offset_count > 0 && commit->offsets[0].error == WIRE_ERROR_FENCED_INSTANCE_ID;
}

static void offset_commit_committed(struct consumer_commit *commit)
{
    struct commit_work *work = container_of(commit, struct commit_work, commit);
    work->member_error = is_fenced(commit) ? WIRE_ERROR_FENCED_INSTANCE_ID : WIRE_ERROR_NONE;
    coordinator_ask_return_to_member(&work->ask, &work->member_error);
}

/* Returns the first offset that a sender outside the group sets back, or NULL.  Only a step back
 * tells a tool from a consumer that assigns partitions to itself. */
static const struct consumer_offset *find_rewind(struct consumer_table *table,
                                                 const struct consumer_commit *commit)
{
    for (int32_t i = 0; commit->generation < 0 && i < commit->offset_count; i++) {
        struct consumer_offset kept = commit->offsets[i];
        if (!kept.is_denied &&
            consumer_fetch(table, commit->group_id, &kept, 1) == WIRE_ERROR_NONE &&
            kept.offset > commit->offsets[i].offset && kept.offset >= 0) {
            return &commit->offsets[i];
        }
    }
    return NULL;
}

static void audit_rewind(const struct commit_work *work)
{
    const struct consumer_offset *offset = work->rewound;
    struct broker_shard *shard = work->request->shard;
    uint64_t missed = 0;
    if (offset != NULL && offset->error == WIRE_ERROR_NONE &&
        line_limit_allows(&shard->rewind_lines, io_now_ns(shard->loop), &missed)) {
        audit_change(
            work->request,
            "rewound consumer group %.*s: %.*s-%d to offset %lld (offsets in the request: %d)",
            work->commit.group_id.length, work->commit.group_id.data, offset->topic.length,
            offset->topic.data, offset->partition, (long long)offset->offset,
            work->commit.offset_count);
    }
}

static void offset_commit_answered(struct coordinator_ask *ask)
{
    struct commit_work *work = container_of(ask, struct commit_work, ask);
    coordinator_ask_free(ask);
    if (is_fenced(&work->commit)) {
        refuse_all(&work->commit, work->member_error);
    }
    audit_rewind(work);
    offset_commit_respond(work);
}

static void offset_commit_perform(struct coordinator_ask *ask, struct consumer_table *table)
{
    struct commit_work *work = container_of(ask, struct commit_work, ask);
    work->commit.done = offset_commit_committed;
    work->commit.context = ask;
    if (table != NULL) {
        work->rewound = find_rewind(table, &work->commit);
        consumer_commit(table, &work->commit);
    } else {
        refuse_all(&work->commit, WIRE_ERROR_NOT_COORDINATOR);
        coordinator_ask_return(ask);
    }
}

/* ---- The request ---- */

static bool offset_commit_fill(struct commit_work *work, bool checks_topics)
{
    const struct offset_commit_request *body = &work->body;
    struct consumer_commit *commit = &work->commit;
    bool names_ids = work->request->version >= OFFSETS_BY_TOPIC_ID_MIN_VERSION;
    size_t count = offset_commit_request_partitions(body);
    if (count > REQUEST_NAMES_MAX) {
        return false;
    }
    work->request->arena.limit_bytes += count * (sizeof(commit->offsets[0]) + 16);
    commit->offsets =
        arena_allocate_array(&work->request->arena, count, sizeof(commit->offsets[0]));
    if (commit->offsets == NULL) {
        return false;
    }
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct offset_commit_request_offset_commit_request_topic *topic = &body->topics[i];
        struct wire_string name = names_ids && topic->partitions_count > 0
                                      ? offsets_topic_name_of(work->request, &topic->topic_id)
                                      : topic->name;
        bool is_denied = checks_topics && offsets_topic_denies(work->request, name);
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            commit->offsets[commit->offset_count++] = (struct consumer_offset){
                .topic = name,
                .topic_id = topic->topic_id,
                .partition = topic->partitions[k].partition_index,
                .offset = topic->partitions[k].committed_offset,
                .leader_epoch = topic->partitions[k].committed_leader_epoch,
                .metadata = topic->partitions[k].committed_metadata,
                .is_denied = is_denied};
        }
    }
    commit->group_id = body->group_id;
    commit->member_id = body->member_id;
    commit->instance_id = body->group_instance_id;
    commit->generation = body->generation_id_or_member_epoch;
    commit->knows_missing_groups = work->request->version >= NOT_FOUND_MIN_VERSION;
    return true;
}

void api_offset_commit(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct commit_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL) {
        request_drop(request, "the request needs too much memory");
        return;
    }
    if (!offset_commit_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    work->request = request;
    enum wire_error error = access_check(request, ACCESS_GROUP, work->body.group_id);
    bool is_allowed = error == WIRE_ERROR_NONE;
    if (!offset_commit_fill(work, is_allowed)) {
        request_drop(request, "more offsets than a request may name");
        return;
    }
    coordinator_ask_init(&work->ask, request->shard, NULL, offset_commit_perform,
                         offset_commit_answered);
    uint64_t group = is_allowed ? coordinator_raft_group(request->shard, INTERNAL_TOPIC_OFFSETS,
                                                         work->body.group_id, &error)
                                : 0;
    if (group == 0 || !offsets_topic_knows_ids(request, &error)) {
        refuse_all(&work->commit, error);
        offset_commit_respond(work);
        return;
    }
    coordinator_ask_send(&work->ask, group);
}

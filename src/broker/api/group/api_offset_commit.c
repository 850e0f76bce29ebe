/* SPDX-License-Identifier: Apache-2.0
 *
 * api_offset_commit.c -- OffsetCommit: responds when a majority has flushed the offsets.
 *
 * Locality: the shard of the request; perform and committed on the coordinator's.
 */
#include "broker/access/access.h"
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "broker/state/broker_shard.h"
#include "wire/offset_commit.h"

#define NOT_FOUND_MIN_VERSION 9

struct commit_work {
    struct coordinator_call call; /* first; an error stands for all offsets */
    struct consumer_commit commit;
    struct offset_commit_response response;
    const struct consumer_offset *rewound; /* see consumer_find_rewind() */
};

static void audit_rewind(const struct commit_work *work)
{
    const struct consumer_offset *offset = work->rewound;
    struct broker_shard *shard = work->call.request->shard;
    uint64_t missed = 0;
    if (offset != NULL && work->call.item.head.error == WIRE_ERROR_NONE &&
        offset->error == WIRE_ERROR_NONE &&
        line_limit_allows(&shard->rewind_lines, io_now_ns(shard->loop), &missed)) {
        audit_change(
            work->call.request,
            "rewound consumer group %.*s: %.*s-%d to offset %lld (offsets in the request: %d)",
            work->commit.group_id.length, work->commit.group_id.data, offset->topic.length,
            offset->topic.data, offset->partition, (long long)offset->offset,
            work->commit.offset_count);
    }
}

static void respond(struct coordinator_call *call)
{
    struct commit_work *work = container_of(call, struct commit_work, call);
    const struct consumer_offset *offset = work->commit.offsets;
    enum wire_error error = call->item.head.error;
    audit_rewind(work);
    for (int32_t i = 0; i < work->response.topics_count; i++) {
        for (int32_t j = 0; j < work->response.topics[i].partitions_count; j++, offset++) {
            work->response.topics[i].partitions[j].error_code =
                (int16_t)(offset->is_denied          ? offset_denial(call->request, offset)
                          : error != WIRE_ERROR_NONE ? error
                                                     : offset->error);
        }
    }
    offset_commit_respond(call->request, &work->response);
}

/* Fencing applies to all offsets of the request, so the first error is enough. */
static void committed(struct consumer_commit *commit)
{
    bool is_fenced =
        commit->offset_count > 0 && commit->offsets[0].error == WIRE_ERROR_FENCED_INSTANCE_ID;
    group_member_done(commit->context, is_fenced ? WIRE_ERROR_FENCED_INSTANCE_ID : WIRE_ERROR_NONE);
}

static void perform(struct coordinator_item *item, void *table)
{
    struct commit_work *work = container_of(item, struct commit_work, call.item);
    work->rewound = consumer_find_rewind(table, &work->commit);
    consumer_commit(table, &work->commit);
}

static void take_offsets(struct request *request, const struct offset_commit_request *body,
                         bool checks_topics, struct consumer_commit *commit)
{
    bool names_ids = request->version >= OFFSETS_BY_TOPIC_ID_MIN_VERSION;
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct offset_commit_request_offset_commit_request_topic *topic = &body->topics[i];
        struct wire_string name = names_ids && topic->partitions_count > 0
                                      ? offsets_topic_name(request, &topic->topic_id)
                                      : topic->name;
        bool is_denied = checks_topics && offsets_topic_is_denied(request, name);
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            int32_t index = topic->partitions[k].partition_index;
            commit->offsets[commit->offset_count++] = (struct consumer_offset){
                .topic = name,
                .topic_id = topic->topic_id,
                .partition = index,
                .offset = topic->partitions[k].committed_offset,
                .leader_epoch = topic->partitions[k].committed_leader_epoch,
                .metadata = topic->partitions[k].committed_metadata,
                .is_denied =
                    is_denied || (checks_topics && offset_is_struck(request, name, index))};
        }
    }
}

void api_offset_commit(struct request *request, struct offset_commit_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    struct consumer_offset *offsets =
        request_allocate(request, offset_commit_request_partitions(body), sizeof *offsets);
    struct commit_work *work =
        offsets != NULL ? coordinator_call_new(request, body, sizeof *work) : NULL;
    if (work == NULL) {
        return;
    }
    if (!offset_commit_response_init_for(&work->response, body, &request->arena)) {
        request_drop_over_budget(request);
        return;
    }
    work->commit = (struct consumer_commit){
        .group_id = body->group_id,
        .member_id = body->member_id,
        .instance_id = body->group_instance_id,
        .generation = body->generation_id_or_member_epoch,
        .knows_missing_groups = request->version >= NOT_FOUND_MIN_VERSION,
        .offsets = offsets,
        .done = committed,
        .context = &work->call.item,
    };
    enum wire_error denial = access_check(request, ACCESS_GROUP, body->group_id);
    take_offsets(request, body, denial == WIRE_ERROR_NONE, &work->commit);
    work->call.item.head.error =
        denial != WIRE_ERROR_NONE ? denial : offsets_check_topic_ids(request);
    coordinator_call_send(&work->call, &operation, body->group_id, respond);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_share_group_offsets.c -- DescribeShareGroupOffsets (KIP-932, KIP-1226): the start
 * offset and the lag of share groups, which the coordinator asks of the partitions' leaders.
 *
 * Locality: the shard of the request, except for the section that says otherwise.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "broker/coordinator/share_host.h"
#include "broker/coordinator/share_offset_calls.h"
#include "broker/route/topic_place.h"
#include "consumer/share/share.h"
#include "wire/describe_share_group_offsets.h"

typedef struct describe_share_group_offsets_request_group asked_group;
typedef struct describe_share_group_offsets_response_group described_group;
typedef struct describe_share_group_offsets_response_topic described_topic;
typedef struct describe_share_group_offsets_response_partition described_partition;

struct group_item {
    struct coordinator_item item; /* first */
    const asked_group *asked;
    bool wants_state;
    struct modern_assignment listed; /* its partitions have the calls, in this order */
    struct share_offset_calls calls;
};

/* ---- The response ---- */

/* As in Kafka, a partition that does not exist has no offset, and no error either. */
static void describe_partition(const struct share_offset_item *item, bool wants_progress,
                               described_partition *described)
{
    const struct share_progress *progress = &item->call.progress;
    bool is_absent = item->error == WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    describe_share_group_offsets_response_partition_init(described);
    described->partition_index = item->partition;
    described->start_offset = -1;
    described->error_code = (int16_t)(is_absent ? WIRE_ERROR_NONE : item->error);
    if (item->error != WIRE_ERROR_NONE || progress->start_offset < 0) {
        return;
    }
    described->start_offset = progress->start_offset;
    described->leader_epoch = progress->leader_epoch;
    described->lag = progress->lag;
    described->state = item->call.state;
    if (wants_progress) {
        described->oldest_timestamp_ms = progress->oldest_ms;
        described->acquired = progress->acquired;
        described->retrying = progress->retrying;
        described->archiving = progress->archiving;
        described->parked = progress->parked;
        described->grace_left_ms = progress->grace_left_ms;
        described->accepted = progress->outcomes.of[SHARE_ACCEPTED];
        described->dead_letters = progress->outcomes.of[SHARE_DEAD_LETTER];
        described->dropped_by_attempts = progress->outcomes.of[SHARE_DROPPED_ATTEMPTS];
        described->dropped_by_retention = progress->outcomes.of[SHARE_DROPPED_RETENTION];
        described->dropped_by_compaction = progress->outcomes.of[SHARE_DROPPED_COMPACTION];
        described->skipped = progress->outcomes.of[SHARE_SKIPPED];
        described->obstacle = (int8_t)progress->obstacle;
    }
}

/* Returns false when the request is dropped. */
static bool describe_group(const struct scatter *scatter, const struct group_item *from,
                           described_group *group)
{
    struct request *request = scatter->request;
    const struct describe_share_group_offsets_request *body = scatter->context;
    enum wire_error error = from->item.head.error;
    int32_t topic_count = error == WIRE_ERROR_NONE ? from->listed.topic_count : 0;
    described_topic *topics = request_allocate(request, (size_t)topic_count, sizeof *topics);
    described_partition *partitions =
        topics != NULL ? request_allocate(request, from->calls.count, sizeof *partitions) : NULL;
    if (partitions == NULL) {
        return false;
    }
    *group = (described_group){
        .group_id = from->item.key,
        .topics = topics,
        .error_code = (int16_t)error,
        .error_message = wire_string_from(share_host_explain(error)),
    };
    const struct share_offset_item *item = from->calls.items;
    for (int32_t i = 0; i < topic_count; i++) {
        const struct modern_topic_partitions *topic = &from->listed.topics[i];
        bool is_named = from->asked->topics_count >= 0;
        described_partition *first = partitions;
        for (int32_t j = 0; j < topic->partition_count; j++) {
            describe_partition(item++, body->with_progress, partitions);
            partitions += is_named || partitions->start_offset >= 0 ||
                          partitions->error_code != WIRE_ERROR_NONE;
        }
        if (is_named || access_allows(request, ACCESS_TOPIC, topic->topic)) {
            group->topics[group->topics_count++] = (described_topic){
                topic->topic, topic->topic_id, first, (int32_t)(partitions - first)};
        }
    }
    return true;
}

/* The response describes each group once. */
static void respond(struct scatter *scatter)
{
    const struct group_item *items = scatter->items;
    struct describe_share_group_offsets_response response = {0};
    response.groups = request_allocate(scatter->request, scatter->count, sizeof *response.groups);
    if (response.groups == NULL) {
        return;
    }
    for (uint32_t i = 0; i < scatter->count; i++) {
        if (items[i].item.original == NULL &&
            !describe_group(scatter, &items[i], &response.groups[response.groups_count++])) {
            return;
        }
    }
    describe_share_group_offsets_respond(scatter->request, &response);
}

/* ---- On either shard ---- */

/* Returns false when the arena is exhausted. */
static bool make_calls(struct group_item *group, struct arena *arena)
{
    size_t count = 0;
    for (int32_t i = 0; i < group->listed.topic_count; i++) {
        count += (size_t)group->listed.topics[i].partition_count;
    }
    struct share_offset_item *item = arena_allocate_array(arena, count, sizeof *item);
    if (item == NULL) {
        return false;
    }
    group->calls =
        (struct share_offset_calls){.group_id = group->item.key, .items = item, .count = count};
    for (int32_t i = 0; i < group->listed.topic_count; i++) {
        const struct modern_topic_partitions *topic = &group->listed.topics[i];
        for (int32_t j = 0; j < topic->partition_count; j++) {
            *item++ = (struct share_offset_item){.call.action = SHARE_OFFSET_DESCRIBE,
                                                 .topic_id = topic->topic_id,
                                                 .partition = topic->partitions[j]};
        }
    }
    return true;
}

/* ---- On the coordinator's shard ---- */

static void described(struct share_offset_calls *calls)
{
    coordinator_item_done(&container_of(calls, struct group_item, calls)->item, WIRE_ERROR_NONE);
}

/* The leaders are not asked about a group without state, so made-up ids cost them nothing. */
static void perform(struct coordinator_item *item, void *table)
{
    struct group_item *group = container_of(item, struct group_item, item);
    struct arena *arena = coordinator_item_arena(item);
    struct modern_assignment known;
    bool fits = share_list_partitions(table, item->key, arena, &known) == WIRE_ERROR_NONE;
    if (fits && group->asked->topics_count < 0) {
        group->listed = known;
        fits = make_calls(group, arena);
    }
    if (!fits) {
        coordinator_item_done(item, WIRE_ERROR_UNKNOWN_SERVER_ERROR);
        return;
    }
    for (size_t i = 0; known.topic_count == 0 && i < group->calls.count; i++) {
        if (group->calls.items[i].error == WIRE_ERROR_NONE) {
            group->calls.items[i].error = WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        }
    }
    if (group->wants_state && group->calls.count == 1) {
        group->calls.items[0].call.state_arena = arena;
    }
    group->calls.done = described;
    share_offset_calls_start(scatter_item_shard(&item->head), &group->calls);
}

/* ---- The request ---- */

/* Returns false when the arena is exhausted. */
static bool take_topics(struct request *request, struct group_item *group)
{
    const asked_group *asked = group->asked;
    struct modern_topic_partitions *topics =
        arena_allocate_array(&request->arena, (size_t)asked->topics_count, sizeof *topics);
    for (int32_t i = 0; topics != NULL && i < asked->topics_count; i++) {
        topics[i] =
            (struct modern_topic_partitions){.topic = asked->topics[i].topic_name,
                                             .partitions = asked->topics[i].partitions,
                                             .partition_count = asked->topics[i].partitions_count};
    }
    group->listed = (struct modern_assignment){topics, asked->topics_count};
    if (topics == NULL || !make_calls(group, &request->arena)) {
        return false;
    }
    struct share_offset_item *item = group->calls.items;
    for (int32_t i = 0; i < asked->topics_count; i++) {
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *found = topic_place_allowed(request, topics[i].topic, &error);
        if (found != NULL) {
            topics[i].topic_id = found->id;
        }
        for (int32_t j = 0; j < topics[i].partition_count; j++, item++) {
            item->topic_id = topics[i].topic_id;
            item->error = error;
        }
    }
    return true;
}

void api_describe_share_group_offsets(struct request *request,
                                      struct describe_share_group_offsets_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform,
                                                           .confirms_first = true};
    struct scatter *scatter =
        scatter_new(request, body, (uint64_t)body->groups_count, sizeof(struct group_item));
    if (scatter == NULL) {
        return;
    }
    struct group_item *items = scatter->items;
    for (int32_t i = 0; i < body->groups_count; i++) {
        items[i].asked = &body->groups[i];
        items[i].wants_state = body->with_state && body->groups_count == 1;
        items[i].item.key = body->groups[i].group_id;
        items[i].item.head.error = share_host_check_feature(request->shard);
    }
    coordinator_items_route(scatter, sizeof *items, operation.topic);
    for (int32_t i = 0; i < body->groups_count; i++) {
        bool names_topics = items[i].item.original == NULL &&
                            items[i].item.head.error == WIRE_ERROR_NONE &&
                            body->groups[i].topics_count >= 0;
        if (names_topics && !take_topics(request, &items[i])) {
            request_drop_over_budget(request);
            return;
        }
    }
    scatter_send(scatter, &operation.scatter, respond);
}

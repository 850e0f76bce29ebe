/* SPDX-License-Identifier: Apache-2.0
 *
 * api_offset_fetch.c -- OffsetFetch: returns the committed offsets of consumer groups, for named
 * partitions or for all.
 *
 * From version 8 on a request may name several groups, whose coordinators may live on several
 * shards.
 *
 * Locality: the shard of the request; offset_fetch_perform on the coordinator's.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/coordinator_fan.h"
#include "broker/coordinator/offsets_topic.h"
#include "broker/state/broker_shard.h"
#include "consumer/modern.h"
#include "wire/offset_fetch.h"

#include <string.h>

#define GROUPS_MIN_VERSION 8
#define TOP_ERROR_MIN_VERSION 2

typedef struct offset_fetch_response_offset_fetch_response_group answer_group;
typedef struct offset_fetch_response_offset_fetch_response_topics answer_topic;
typedef struct offset_fetch_response_offset_fetch_response_partitions answer_partition;

/* One group of the request. */
struct fetch_share {
    struct coordinator_share head;                                       /* first */
    const struct offset_fetch_request_offset_fetch_request_group *asked; /* NULL before version 8 */
    bool wants_all;
    bool requires_stable;
    struct consumer_offset *offsets; /* the requested ones; with wants_all those found */
    int32_t offset_count;
};

struct fetch_work {
    struct coordinator_fan fan; /* of struct fetch_share */
    size_t offset_count;        /* of all shares */
};

/* ---- The answer ---- */

static bool same_topic(const struct consumer_offset *left, const struct consumer_offset *right)
{
    return left->topic.length == right->topic.length &&
           uuid_equal(&left->topic_id, &right->topic_id) &&
           (left->topic.length <= 0 ||
            memcmp(left->topic.data, right->topic.data, (size_t)left->topic.length) == 0);
}

/* Refuses the offsets of topics that the client may not see.  A request for all offsets learns
 * nothing of these topics. */
static void hide_denied(const struct request *request, struct fetch_share *share)
{
    struct consumer_offset previous = {0};
    int32_t kept = 0;
    for (int32_t i = 0; i < share->offset_count; i++) {
        struct consumer_offset offset = share->offsets[i];
        if (i > 0 && same_topic(&offset, &previous)) {
            offset.is_denied = previous.is_denied;
        } else {
            offset.is_denied = share->wants_all
                                   ? !access_allows(request, ACCESS_TOPIC, offset.topic)
                                   : offsets_topic_denies(request, offset.topic);
        }
        if (offset.is_denied) {
            offset.error = WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
        }
        if (!offset.is_denied || !share->wants_all) {
            share->offsets[kept++] = offset;
        }
        previous = offset;
    }
    share->offset_count = kept;
}

static void answer_offset(const struct consumer_offset *offset, enum wire_error error,
                          answer_partition *answer)
{
    offset_fetch_response_offset_fetch_response_partitions_init(answer);
    bool is_good = error == WIRE_ERROR_NONE;
    answer->partition_index = offset->partition;
    answer->committed_offset = is_good ? offset->offset : -1;
    answer->committed_leader_epoch = is_good ? offset->leader_epoch : -1;
    answer->metadata = is_good ? offset->metadata : (struct wire_string){"", 0};
    answer->error_code = (int16_t)error;
}

/* Puts neighbouring offsets of one topic under it.  Returns false when there is no memory. */
static bool answer_share(struct arena *arena, const struct fetch_share *share, answer_group *group)
{
    size_t count = (size_t)share->offset_count;
    arena->limit_bytes += count * (sizeof(answer_topic) + sizeof(answer_partition) + 32);
    group->group_id = share->head.group_id;
    group->error_code = (int16_t)share->head.error;
    group->topics = arena_allocate_array(arena, count, sizeof(group->topics[0]));
    answer_partition *partitions = arena_allocate_array(arena, count, sizeof(partitions[0]));
    if (group->topics == NULL || partitions == NULL) {
        return false;
    }
    answer_topic *topic = NULL;
    for (size_t i = 0; i < count; i++) {
        const struct consumer_offset *offset = &share->offsets[i];
        if (topic == NULL || !same_topic(offset, offset - 1)) {
            topic = &group->topics[group->topics_count++];
            offset_fetch_response_offset_fetch_response_topics_init(topic);
            topic->name = offset->topic;
            topic->topic_id = offset->topic_id;
            topic->partitions = &partitions[i];
        }
        answer_offset(offset,
                      share->head.error != WIRE_ERROR_NONE ? share->head.error : offset->error,
                      &partitions[i]);
        topic->partitions_count++;
    }
    return true;
}

/* Writes the response of the versions that name a single group.  Returns false when there is no
 * memory. */
static bool answer_single(struct arena *arena, const answer_group *group,
                          struct offset_fetch_response *response)
{
    arena->limit_bytes += (size_t)group->topics_count * (sizeof(response->topics[0]) + 16);
    response->error_code = group->error_code;
    response->topics =
        arena_allocate_array(arena, (size_t)group->topics_count, sizeof(response->topics[0]));
    for (int32_t i = 0; response->topics != NULL && i < group->topics_count; i++) {
        const answer_topic *from = &group->topics[i];
        struct offset_fetch_response_offset_fetch_response_topic *topic =
            &response->topics[response->topics_count++];
        size_t count = (size_t)from->partitions_count;
        offset_fetch_response_offset_fetch_response_topic_init(topic);
        topic->name = from->name;
        arena->limit_bytes += count * sizeof(topic->partitions[0]) + 16;
        topic->partitions = arena_allocate_array(arena, count, sizeof(topic->partitions[0]));
        if (topic->partitions == NULL) {
            return false;
        }
        for (size_t k = 0; k < count; k++) {
            struct offset_fetch_response_offset_fetch_response_partition *partition =
                &topic->partitions[topic->partitions_count++];
            offset_fetch_response_offset_fetch_response_partition_init(partition);
            partition->partition_index = from->partitions[k].partition_index;
            partition->committed_offset = from->partitions[k].committed_offset;
            partition->committed_leader_epoch = from->partitions[k].committed_leader_epoch;
            partition->metadata = from->partitions[k].metadata;
            partition->error_code = from->partitions[k].error_code;
        }
    }
    return response->topics != NULL;
}

static bool offset_fetch_encode(struct coordinator_fan *fan, struct wire_writer *writer)
{
    struct fetch_share *shares = fan->shares;
    struct arena *arena = &fan->request->arena;
    int16_t version = fan->request->version;
    struct offset_fetch_response response;
    offset_fetch_response_init(&response);
    arena->limit_bytes += fan->count * (sizeof(answer_group) + 16);
    answer_group *groups = arena_allocate_array(arena, fan->count, sizeof(groups[0]));
    if (groups == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < fan->count; i++) {
        offset_fetch_response_offset_fetch_response_group_init(&groups[i]);
        if (shares[i].head.error == WIRE_ERROR_NONE) {
            hide_denied(fan->request, &shares[i]);
        } else if (version >= TOP_ERROR_MIN_VERSION || shares[i].wants_all) {
            shares[i].offset_count = 0; /* the error of the group stands for all its partitions */
        }
        if (!answer_share(arena, &shares[i], &groups[i])) {
            return false;
        }
    }
    if (version >= GROUPS_MIN_VERSION) {
        response.groups = groups;
        response.groups_count = (int32_t)fan->count;
    } else if (!answer_single(arena, &groups[0], &response)) {
        return false;
    }
    offset_fetch_response_encode(&response, version, writer);
    return true;
}

/* ---- On the coordinator's shard ---- */

/* Copies the text, because the consumer table may change before the response is written.  Returns
 * false when there is no memory. */
static bool copy_text(struct arena *arena, struct wire_string *text)
{
    char *copy = arena_allocate(arena, text->length > 0 ? (size_t)text->length : 0);
    if (copy == NULL) {
        return false;
    }
    if (text->length > 0) {
        memcpy(copy, text->data, (size_t)text->length);
    }
    text->data = copy;
    return true;
}

static enum wire_error copy_found(struct fetch_share *share)
{
    for (int32_t i = 0; i < share->offset_count; i++) {
        struct consumer_offset *offset = &share->offsets[i];
        if ((share->wants_all && !copy_text(&share->head.ask.arena, &offset->topic)) ||
            !copy_text(&share->head.ask.arena, &offset->metadata)) {
            return WIRE_ERROR_UNKNOWN_SERVER_ERROR;
        }
    }
    return WIRE_ERROR_NONE;
}

static void look_up(struct coordinator_ask *ask, struct consumer_table *table)
{
    struct fetch_share *share = container_of(ask, struct fetch_share, head.ask);
    enum wire_error error = table != NULL ? WIRE_ERROR_NONE : WIRE_ERROR_NOT_COORDINATOR;
    if (table != NULL && share->asked != NULL) {
        error = modern_fetch_check(table, share->head.group_id, share->asked->member_id,
                                   share->asked->member_epoch);
    }
    if (error != WIRE_ERROR_NONE) {
        share->head.error = error;
    } else if (share->wants_all) {
        share->head.error = consumer_fetch_all(table, share->head.group_id, share->requires_stable,
                                               &ask->arena, &share->offsets, &share->offset_count);
        if (share->head.error == WIRE_ERROR_NONE && share->offsets == NULL) {
            share->head.error = WIRE_ERROR_UNKNOWN_SERVER_ERROR;
        }
    } else {
        share->head.error =
            consumer_fetch(table, share->head.group_id, share->offsets, share->offset_count);
    }
    if (share->head.error == WIRE_ERROR_NONE && share->requires_stable) {
        consumer_refuse_unstable(table, share->head.group_id, share->offsets, share->offset_count);
    }
    if (share->head.error == WIRE_ERROR_NONE) {
        share->head.error = copy_found(share);
    }
    coordinator_ask_return(ask);
}

static void offset_fetch_perform(struct coordinator_ask *ask, struct consumer_table *table)
{
    (void)table;
    coordinator_ask_confirm(ask, look_up);
}

/* ---- The request ---- */

static void add_topic(struct fetch_share *share, struct wire_string name,
                      const struct uuid *topic_id, const int32_t *partitions, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        share->offsets[share->offset_count++] = (struct consumer_offset){
            .topic = name, .topic_id = *topic_id, .partition = partitions[i]};
    }
}

static bool make_room(struct fetch_work *work, struct fetch_share *share, size_t count)
{
    struct arena *arena = &work->fan.request->arena;
    work->offset_count += count;
    if (work->offset_count > REQUEST_NAMES_MAX) {
        return false;
    }
    arena->limit_bytes += count * sizeof(share->offsets[0]) + 16;
    share->offsets = arena_allocate_array(arena, count, sizeof(share->offsets[0]));
    return share->offsets != NULL;
}

static bool take_single(struct fetch_work *work, const struct offset_fetch_request *body)
{
    struct fetch_share *share = work->fan.shares;
    const struct uuid by_name = {{0}};
    size_t count = 0;
    share->head.group_id = body->group_id;
    share->wants_all = body->topics_count < 0;
    share->requires_stable = body->require_stable;
    for (int32_t i = 0; i < body->topics_count; i++) {
        count += (size_t)body->topics[i].partition_indexes_count;
    }
    if (!make_room(work, share, count)) {
        return false;
    }
    for (int32_t i = 0; i < body->topics_count; i++) {
        add_topic(share, body->topics[i].name, &by_name, body->topics[i].partition_indexes,
                  body->topics[i].partition_indexes_count);
    }
    return true;
}

static bool take_group(struct fetch_work *work, struct fetch_share *share,
                       const struct offset_fetch_request_offset_fetch_request_group *asked)
{
    size_t count = 0;
    share->head.group_id = asked->group_id;
    share->asked = asked;
    share->wants_all = asked->topics_count < 0;
    for (int32_t i = 0; i < asked->topics_count; i++) {
        count += (size_t)asked->topics[i].partition_indexes_count;
    }
    if (!make_room(work, share, count)) {
        return false;
    }
    struct request *request = work->fan.request;
    bool names_ids = request->version >= OFFSETS_BY_TOPIC_ID_MIN_VERSION;
    for (int32_t i = 0; i < asked->topics_count; i++) {
        const struct offset_fetch_request_offset_fetch_request_topics *topic = &asked->topics[i];
        struct wire_string name = names_ids && topic->partition_indexes_count > 0
                                      ? offsets_topic_name_of(request, &topic->topic_id)
                                      : topic->name;
        add_topic(share, name, &topic->topic_id, topic->partition_indexes,
                  topic->partition_indexes_count);
    }
    return true;
}

/* Fills in the shares.  Returns false when the request names too many offsets. */
static bool take_request(struct fetch_work *work, const struct offset_fetch_request *body)
{
    struct request *request = work->fan.request;
    struct fetch_share *shares = work->fan.shares;
    if (request->version < GROUPS_MIN_VERSION) {
        return take_single(work, body);
    }
    for (uint32_t i = 0; i < work->fan.count; i++) {
        if (!take_group(work, &shares[i], &body->groups[i])) {
            return false;
        }
        shares[i].requires_stable = body->require_stable;
        (void)offsets_topic_knows_ids(request, &shares[i].head.error);
    }
    return true;
}

void api_offset_fetch(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct offset_fetch_request body;
    struct fetch_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL || !offset_fetch_request_decode(&body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    int32_t count = request->version >= GROUPS_MIN_VERSION ? body.groups_count : 1;
    if (!coordinator_fan_make(&work->fan, request, count, sizeof(struct fetch_share))) {
        return;
    }
    if (!take_request(work, &body)) {
        request_drop(request, "more offsets than a request may name");
        return;
    }
    work->fan.perform = offset_fetch_perform;
    work->fan.encode = offset_fetch_encode;
    coordinator_fan_send(&work->fan);
}

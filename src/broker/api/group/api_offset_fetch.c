/* SPDX-License-Identifier: Apache-2.0
 *
 * api_offset_fetch.c -- OffsetFetch: returns the committed offsets of consumer groups, for named
 * partitions or for all.
 *
 * From version 8 on a request may name several groups, whose coordinators may live on several
 * shards.
 *
 * Locality: the shard of the request; perform on the coordinator's.
 */
#include "base/map.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "consumer/modern/modern.h"
#include "wire/mirrored_commit.h"
#include "wire/offset_fetch.h"

#define GROUPS_MIN_VERSION 8
#define TOP_ERROR_MIN_VERSION 2

typedef struct offset_fetch_request_offset_fetch_request_group request_group;
typedef struct offset_fetch_response_offset_fetch_response_group response_group;
typedef struct offset_fetch_response_offset_fetch_response_topics response_topic;
typedef struct offset_fetch_response_offset_fetch_response_partitions response_partition;

/* One group of the request.  Its repetitions travel with it, and use the same copies. */
struct fetch_item {
    struct coordinator_item item;  /* first */
    const request_group *named;    /* NULL before version 8 */
    struct fetch_item *repetition; /* the next item of this group */
    const struct fetch_item *twin; /* an earlier item that has found all offsets for this one */
    bool wants_all;
    bool requires_stable;
    bool shows_mirror_marks;
    enum wire_error error;           /* of the look-up */
    struct consumer_offset *offsets; /* the requested ones; with wants_all those found */
    int32_t offset_count;
};

/* ---- The response; functions that return false have dropped the request ---- */

static bool same_topic(const struct consumer_offset *left, const struct consumer_offset *right)
{
    return wire_string_same(left->topic, right->topic) &&
           uuid_equal(&left->topic_id, &right->topic_id);
}

/* Refuses the offsets of topics that the client may not see.  A request for all offsets learns
 * nothing of these topics. */
static void hide_denied(const struct request *request, struct fetch_item *group)
{
    struct consumer_offset previous = {0};
    int32_t kept = 0;
    for (int32_t i = 0; i < group->offset_count; i++) {
        struct consumer_offset offset = group->offsets[i];
        if (i > 0 && same_topic(&offset, &previous)) {
            offset.is_denied = previous.is_denied;
        } else {
            offset.is_denied = group->wants_all
                                   ? !access_allows(request, ACCESS_TOPIC, offset.topic)
                                   : offsets_topic_is_denied(request, offset.topic);
        }
        if (offset.is_denied || offset_is_struck(request, offset.topic, offset.partition)) {
            offset.error = offset_denial(request, &offset);
        }
        if (!offset.is_denied || !group->wants_all) {
            group->offsets[kept++] = offset;
        }
        previous = offset;
    }
    group->offset_count = kept;
}

static response_partition describe_offset(const struct consumer_offset *offset,
                                          enum wire_error error)
{
    bool is_good = error == WIRE_ERROR_NONE;
    return (response_partition){
        .partition_index = offset->partition,
        .committed_offset = is_good ? offset->offset : -1,
        .committed_leader_epoch = is_good ? offset->leader_epoch : -1,
        .metadata = is_good ? offset->metadata : wire_string_from(""),
        .error_code = (int16_t)error,
    };
}

/* Puts neighbouring offsets of one topic under it. */
static bool describe_group(struct request *request, struct fetch_item *from, response_group *group)
{
    const struct coordinator_item *sent =
        from->item.original != NULL ? from->item.original : &from->item;
    enum wire_error error = sent->head.error != WIRE_ERROR_NONE ? sent->head.error : from->error;
    if (error == WIRE_ERROR_NONE) {
        hide_denied(request, from);
    } else if (request->version >= TOP_ERROR_MIN_VERSION || from->wants_all) {
        from->offset_count = 0; /* the error of the group stands for all its partitions */
    }
    size_t count = (size_t)from->offset_count;
    *group = (response_group){.group_id = from->item.key, .error_code = (int16_t)error};
    group->topics = request_allocate(request, count, sizeof *group->topics);
    response_partition *partitions =
        group->topics != NULL ? request_allocate(request, count, sizeof *partitions) : NULL;
    for (size_t i = 0; partitions != NULL && i < count; i++) {
        const struct consumer_offset *offset = &from->offsets[i];
        if (i == 0 || !same_topic(offset, offset - 1)) {
            group->topics[group->topics_count++] = (response_topic){
                .name = offset->topic, .topic_id = offset->topic_id, .partitions = &partitions[i]};
        }
        partitions[i] = describe_offset(offset, error != WIRE_ERROR_NONE ? error : offset->error);
        if (partitions[i].committed_leader_epoch == WIRE_MIRRORED_COMMIT_EPOCH &&
            !from->shows_mirror_marks) {
            partitions[i].committed_leader_epoch = -1;
        }
        group->topics[group->topics_count - 1].partitions_count++;
    }
    return partitions != NULL;
}

/* Fills in the fields of the versions that name a single group. */
static bool describe_single(struct request *request, struct offset_fetch_response *response)
{
    const response_group *group = &response->groups[0];
    response->error_code = group->error_code;
    response->topics_count = group->topics_count;
    response->topics =
        request_allocate(request, (size_t)group->topics_count, sizeof *response->topics);
    for (int32_t i = 0; response->topics != NULL && i < group->topics_count; i++) {
        const response_topic *from = &group->topics[i];
        struct offset_fetch_response_offset_fetch_response_topic *topic = &response->topics[i];
        topic->name = from->name;
        topic->partitions_count = from->partitions_count;
        topic->partitions =
            request_allocate(request, (size_t)from->partitions_count, sizeof *topic->partitions);
        if (topic->partitions == NULL) {
            return false;
        }
        for (int32_t k = 0; k < from->partitions_count; k++) {
            topic->partitions[k].partition_index = from->partitions[k].partition_index;
            topic->partitions[k].committed_offset = from->partitions[k].committed_offset;
            topic->partitions[k].committed_leader_epoch =
                from->partitions[k].committed_leader_epoch;
            topic->partitions[k].metadata = from->partitions[k].metadata;
            topic->partitions[k].error_code = from->partitions[k].error_code;
        }
    }
    return response->topics != NULL;
}

/* The response has a group or a partition as often as the request names it, as in Kafka. */
static void respond(struct scatter *scatter)
{
    struct request *request = scatter->request;
    struct fetch_item *items = scatter->items;
    struct offset_fetch_response response = {.groups_count = (int32_t)scatter->count};
    response.groups = request_allocate(request, scatter->count, sizeof *response.groups);
    if (response.groups == NULL) {
        return;
    }
    for (uint32_t i = 0; i < scatter->count; i++) {
        if (items[i].twin != NULL) {
            response.groups[i] = response.groups[items[i].twin - items];
        } else if (!describe_group(request, &items[i], &response.groups[i])) {
            return;
        }
    }
    if (request->version >= GROUPS_MIN_VERSION || describe_single(request, &response)) {
        offset_fetch_respond(request, &response);
    }
}

/* ---- On the coordinator's shard ---- */

/* Copies each text of the table once.  copies: its address -> its copy. */
static bool copy_once(struct arena *arena, struct map *copies, struct wire_string *text)
{
    uintptr_t address = (uintptr_t)text->data;
    const char *copy = text->length > 0 ? map_get(copies, address) : NULL;
    if (copy != NULL) {
        text->data = copy;
    } else if (!coordinator_copy_text(arena, text)) {
        return false;
    } else if (text->length > 0) {
        map_put(copies, address, (void *)text->data);
    }
    return true;
}

static enum wire_error look_up(struct consumer_table *table, struct fetch_item *group,
                               struct arena *arena, struct map *copies)
{
    struct wire_string id = group->item.key;
    enum wire_error error = group->wants_all
                                ? consumer_fetch_all(table, id, group->requires_stable, arena,
                                                     &group->offsets, &group->offset_count)
                                : consumer_fetch(table, id, group->offsets, group->offset_count);
    if (error != WIRE_ERROR_NONE || group->offsets == NULL) {
        return error != WIRE_ERROR_NONE ? error : WIRE_ERROR_UNKNOWN_SERVER_ERROR;
    }
    if (group->requires_stable) {
        consumer_refuse_unstable(table, id, group->offsets, group->offset_count);
    }
    for (int32_t i = 0; i < group->offset_count; i++) {
        if ((group->wants_all && !copy_once(arena, copies, &group->offsets[i].topic)) ||
            !copy_once(arena, copies, &group->offsets[i].metadata)) {
            return WIRE_ERROR_UNKNOWN_SERVER_ERROR;
        }
    }
    return WIRE_ERROR_NONE;
}

static void perform(struct coordinator_item *item, void *table)
{
    const struct fetch_item *with_all = NULL;
    struct map copies;
    map_init(&copies);
    for (struct fetch_item *group = container_of(item, struct fetch_item, item); group != NULL;
         group = group->repetition) {
        if (group->named != NULL) {
            group->error = modern_fetch_check(table, item->key, group->named->member_id,
                                              group->named->member_epoch);
        }
        if (group->error == WIRE_ERROR_NONE && group->wants_all && with_all != NULL) {
            group->twin = with_all;
        } else if (group->error == WIRE_ERROR_NONE) {
            group->error = look_up(table, group, coordinator_item_arena(item), &copies);
            with_all = group->wants_all ? group : with_all;
        }
    }
    map_free(&copies);
    coordinator_item_done(item, WIRE_ERROR_NONE);
}

/* ---- The request; functions that return false have dropped it ---- */

static void add_topic(struct fetch_item *group, struct wire_string name,
                      const struct uuid *topic_id, const int32_t *partitions, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        group->offsets[group->offset_count++] = (struct consumer_offset){
            .topic = name, .topic_id = *topic_id, .partition = partitions[i]};
    }
}

static bool take_single(struct request *request, const struct offset_fetch_request *body,
                        struct fetch_item *group)
{
    const struct uuid by_name = {{0}};
    size_t count = 0;
    group->item.key = body->group_id;
    group->wants_all = body->topics_count < 0;
    for (int32_t i = 0; i < body->topics_count; i++) {
        count += (size_t)body->topics[i].partition_indexes_count;
    }
    group->offsets = request_allocate(request, count, sizeof *group->offsets);
    for (int32_t i = 0; group->offsets != NULL && i < body->topics_count; i++) {
        add_topic(group, body->topics[i].name, &by_name, body->topics[i].partition_indexes,
                  body->topics[i].partition_indexes_count);
    }
    return group->offsets != NULL;
}

static bool take_group(struct request *request, const request_group *named,
                       struct fetch_item *group)
{
    size_t count = 0;
    group->item.key = named->group_id;
    group->item.head.error = offsets_check_topic_ids(request);
    group->named = named;
    group->wants_all = named->topics_count < 0;
    for (int32_t i = 0; i < named->topics_count; i++) {
        count += (size_t)named->topics[i].partition_indexes_count;
    }
    group->offsets = request_allocate(request, count, sizeof *group->offsets);
    for (int32_t i = 0; group->offsets != NULL && i < named->topics_count; i++) {
        const struct offset_fetch_request_offset_fetch_request_topics *topic = &named->topics[i];
        bool names_id = request->version >= OFFSETS_BY_TOPIC_ID_MIN_VERSION &&
                        topic->partition_indexes_count > 0;
        add_topic(group, names_id ? offsets_topic_name(request, &topic->topic_id) : topic->name,
                  &topic->topic_id, topic->partition_indexes, topic->partition_indexes_count);
    }
    return group->offsets != NULL;
}

void api_offset_fetch(struct request *request, struct offset_fetch_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform,
                                                           .confirms_first = true};
    bool is_batch = request->version >= GROUPS_MIN_VERSION;
    uint32_t count = is_batch ? (uint32_t)body->groups_count : 1;
    struct scatter *scatter = scatter_new(request, NULL, count, sizeof(struct fetch_item));
    if (scatter == NULL) {
        return;
    }
    struct fetch_item *items = scatter->items;
    for (uint32_t i = 0; i < count; i++) {
        items[i].requires_stable = body->require_stable;
        items[i].shows_mirror_marks = body->with_mirror_marks;
        if (is_batch ? !take_group(request, &body->groups[i], &items[i])
                     : !take_single(request, body, &items[i])) {
            return;
        }
    }
    coordinator_items_route(scatter, sizeof *items, operation.topic);
    for (uint32_t i = count; i-- > 0;) { /* backwards, so that each list ascends */
        struct fetch_item *original = (void *)items[i].item.original;
        if (original != NULL) {
            items[i].repetition = original->repetition;
            original->repetition = &items[i];
        }
    }
    scatter_send(scatter, &operation.scatter, respond);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_list_groups.c -- ListGroups: the consumer groups that this broker coordinates.
 *
 * Locality: the shard of the request; list_groups_perform on every shard.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/coordinator_fan.h"
#include "broker/coordinator/coordinator.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/list_groups.h"

#include <string.h>
#include <strings.h>

typedef struct list_groups_response_listed_group listed_group;

/* The response of one shard. */
struct list_share {
    struct coordinator_share head; /* first */
    listed_group *groups;          /* in the ask's arena */
    int32_t group_count;
    bool is_complete;
};

struct list_work {
    struct coordinator_fan fan; /* of struct list_share */
    struct list_groups_request body;
};

/* ---- The response ---- */

static bool list_groups_encode(struct coordinator_fan *fan, struct wire_writer *writer)
{
    const struct list_share *shares = fan->shares;
    struct arena *arena = &fan->request->arena;
    struct list_groups_response response;
    list_groups_response_init(&response);
    size_t count = 0;
    for (uint32_t i = 0; i < fan->count; i++) {
        count += (size_t)shares[i].group_count;
        if (!shares[i].is_complete) {
            return false;
        }
    }
    arena->limit_bytes += count * sizeof(response.groups[0]) + 16;
    response.groups = arena_allocate_array(arena, count, sizeof(response.groups[0]));
    if (response.groups == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < fan->count; i++) {
        for (int32_t j = 0; j < shares[i].group_count; j++) {
            if (access_allows(fan->request, ACCESS_GROUP, shares[i].groups[j].group_id)) {
                response.groups[response.groups_count++] = shares[i].groups[j];
            }
        }
    }
    list_groups_response_encode(&response, fan->request->version, writer);
    return true;
}

/* ---- On every shard ---- */

static bool is_named(const struct wire_string *names, int32_t count, const char *text)
{
    size_t length = strlen(text);
    for (int32_t i = 0; i < count; i++) {
        if ((size_t)names[i].length == length && strncasecmp(names[i].data, text, length) == 0) {
            return true;
        }
    }
    return count <= 0; /* there is no filter */
}

static bool copy_text(struct arena *arena, struct wire_string from, struct wire_string *to)
{
    size_t length = from.length > 0 ? (size_t)from.length : 0;
    char *copy = arena_allocate(arena, length);
    if (copy != NULL && length > 0) {
        memcpy(copy, from.data, length);
    }
    *to = (struct wire_string){copy, (int32_t)length};
    return copy != NULL;
}

static const char *type_of(const struct consumer_group_view *view)
{
    return view->is_modern ? "consumer" : "classic";
}

static bool list_group(struct list_share *share, const struct consumer_group_view *view)
{
    listed_group *listed = &share->groups[share->group_count++];
    list_groups_response_listed_group_init(listed);
    listed->group_state = topic_place_string(view->state);
    listed->group_type = topic_place_string(type_of(view));
    return copy_text(&share->head.ask.arena, view->id, &listed->group_id) &&
           copy_text(&share->head.ask.arena, view->protocol_type, &listed->protocol_type);
}

static bool list_all(struct list_share *share)
{
    struct broker_shard *shard = share->head.ask.performing;
    const struct list_groups_request *body =
        &container_of(share->head.fan, struct list_work, fan)->body;
    size_t count = 0;
    size_t position = 0;
    bool is_loading = false;
    struct coordinator *coordinator;
    while ((coordinator =
                coordinator_next(shard, INTERNAL_TOPIC_OFFSETS, &position, &is_loading)) != NULL) {
        struct consumer_stats stats;
        consumer_table_stats(coordinator_enter(coordinator), &stats);
        count += stats.groups;
    }
    share->groups = arena_allocate_array(&share->head.ask.arena, count, sizeof(share->groups[0]));
    bool is_good = share->groups != NULL;
    for (position = 0;
         is_good && (coordinator = coordinator_next(shard, INTERNAL_TOPIC_OFFSETS, &position,
                                                    &is_loading)) != NULL;) {
        const struct consumer_table *table = coordinator_enter(coordinator);
        size_t at = 0;
        struct consumer_group_view view;
        while (is_good && consumer_group_next(table, &at, &view)) {
            if (is_named(body->states_filter, body->states_filter_count, view.state) &&
                is_named(body->types_filter, body->types_filter_count, type_of(&view))) {
                is_good = list_group(share, &view);
            }
        }
    }
    return is_good;
}

static void list_groups_perform(struct coordinator_ask *ask, struct consumer_table *table)
{
    (void)table;
    struct list_share *share = container_of(ask, struct list_share, head.ask);
    share->is_complete = list_all(share);
    coordinator_ask_return(ask);
}

/* ---- The request ---- */

void api_list_groups(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct list_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL || !list_groups_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    if (!coordinator_fan_make(&work->fan, request, (int32_t)shard_count(request->shard->shard),
                              sizeof(struct list_share))) {
        return;
    }
    work->fan.perform = list_groups_perform;
    work->fan.encode = list_groups_encode;
    coordinator_fan_send_to_shards(&work->fan);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * api_list_groups.c -- ListGroups: the consumer groups that this broker coordinates.
 *
 * Locality: the shard of the request; perform on every shard.
 */
#include "base/map.h"
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "broker/coordinator/coordinator.h"
#include "consumer/kinds/kind_table.h"
#include "wire/list_groups.h"

#include <string.h>
#include <strings.h>

typedef struct list_groups_response_listed_group listed_group;

/* The groups of one shard. */
struct list_part {
    struct scatter_part part; /* first */
    listed_group *groups;     /* NULL: the arena is exhausted */
    size_t count;
};

struct list_work {
    struct scatter scatter;
    const struct list_groups_request *body;
};

static void respond(struct scatter *scatter)
{
    struct request *request = scatter->request;
    size_t count = 0;
    for (uint32_t i = 0; i < scatter->part_count; i++) {
        const struct list_part *part = (const void *)scatter_part_at(scatter, i);
        count += part->count;
        if (part->groups == NULL) {
            request_drop_over_budget(request);
            return;
        }
    }
    struct list_groups_response response = {0};
    response.groups = request_allocate(request, count, sizeof *response.groups);
    if (response.groups == NULL) {
        return;
    }
    for (uint32_t i = 0; i < scatter->part_count; i++) {
        const struct list_part *part = (const void *)scatter_part_at(scatter, i);
        for (size_t j = 0; j < part->count; j++) {
            if (access_allows(request, ACCESS_GROUP, part->groups[j].group_id)) {
                response.groups[response.groups_count++] = part->groups[j];
            }
        }
    }
    list_groups_respond(request, &response);
}

/* ---- On every shard ---- */

/* verdicts remembers each of the few static texts, so a long filter is read once for each. */
static bool passes(const struct wire_string *filter, int32_t count, const char *text,
                   struct map *verdicts)
{
    enum { UNKNOWN, PASSES, FAILS };
    uintptr_t verdict = count > 0 ? (uintptr_t)map_get(verdicts, (uintptr_t)text) : PASSES;
    if (verdict == UNKNOWN) {
        size_t length = strlen(text);
        bool is_named = false;
        for (int32_t i = 0; !is_named && i < count; i++) {
            is_named = (size_t)filter[i].length == length &&
                       strncasecmp(filter[i].data, text, length) == 0;
        }
        verdict = is_named ? PASSES : FAILS;
        map_put(verdicts, (uintptr_t)text, (void *)verdict);
    }
    return verdict == PASSES;
}

static void list_table(struct list_part *part, const struct consumer_table *table,
                       struct map *verdicts)
{
    const struct list_groups_request *body =
        container_of(part->part.scatter, struct list_work, scatter)->body;
    size_t position = 0;
    struct consumer_group_view view;
    while (part->groups != NULL && consumer_group_next(table, &position, &view)) {
        const char *type = consumer_group_type_name(view.type);
        if (!passes(body->states_filter, body->states_filter_count, view.state, verdicts) ||
            !passes(body->types_filter, body->types_filter_count, type, verdicts)) {
            continue;
        }
        listed_group *listed = &part->groups[part->count++];
        *listed = (listed_group){.group_id = view.id,
                                 .protocol_type = wire_string_or_empty(view.protocol_type),
                                 .group_state = wire_string_from(view.state),
                                 .group_type = wire_string_from(type)};
        if (!coordinator_copy_text(&part->part.arena, &listed->group_id) ||
            !coordinator_copy_text(&part->part.arena, &listed->protocol_type)) {
            part->groups = NULL;
        }
    }
}

static struct consumer_table *next_table(const struct scatter_part *part, size_t *position)
{
    bool is_loading = false;
    struct coordinator *coordinator =
        coordinator_next(part->call.shard, INTERNAL_TOPIC_OFFSETS, position, &is_loading);
    return coordinator != NULL ? coordinator_enter(coordinator) : NULL;
}

static void perform(struct scatter_part *base)
{
    struct list_part *part = container_of(base, struct list_part, part);
    const struct consumer_table *table;
    size_t count = 0;
    for (size_t position = 0; (table = next_table(base, &position)) != NULL;) {
        struct consumer_stats stats;
        consumer_table_stats(table, &stats);
        count += stats.groups;
    }
    struct map verdicts;
    map_init(&verdicts);
    part->groups = arena_allocate_array(&base->arena, count, sizeof *part->groups);
    for (size_t position = 0; (table = next_table(base, &position)) != NULL;) {
        list_table(part, table, &verdicts);
    }
    map_free(&verdicts);
    scatter_part_done(base);
}

void api_list_groups(struct request *request, struct list_groups_request *body)
{
    static const struct scatter_type type = {.perform_part = perform,
                                             .part_bytes = sizeof(struct list_part)};
    struct list_work *work = request_allocate(request, 1, sizeof *work);
    if (work != NULL) {
        work->body = body;
        request->mends_strings = !body->wants_exact_ids;
        scatter_send_to_all(&work->scatter, request, &type, respond);
    }
}

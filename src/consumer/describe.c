/* SPDX-License-Identifier: Apache-2.0
 *
 * describe.c -- DescribeGroups and ListGroups.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/consumer_private.h"

static void view_head(const struct consumer_group *group, struct consumer_group_view *view)
{
    *view =
        (struct consumer_group_view){.id = consumer_text_view(&group->id),
                                     .type = group->kind->type,
                                     .protocol_type = consumer_text_view(&group->protocol_type)};
    group->kind->view_head(group, view);
}

bool consumer_group_describe(const struct consumer_table *table, struct wire_string group_id,
                             struct arena *arena, struct consumer_group_view *view)
{
    *view = (struct consumer_group_view){.id = group_id,
                                         .state = consumer_group_state_name(CONSUMER_GROUP_DEAD)};
    const struct consumer_group *group = consumer_group_find(table, group_id);
    if (group == NULL) {
        return true;
    }
    view_head(group, view);
    view->id = group_id;
    if (group->kind->view_members == NULL) {
        view->member_count = 0;
    }
    return consumer_string_export(arena, view->protocol_type, &view->protocol_type) &&
           consumer_string_export(arena, view->protocol, &view->protocol) &&
           (group->kind->view_members == NULL || group->kind->view_members(group, arena, view));
}

bool consumer_group_next(const struct consumer_table *table, size_t *position,
                         struct consumer_group_view *view)
{
    const struct consumer_group *group = map_next(&table->groups, position);
    if (group != NULL) {
        view_head(group, view);
    }
    return group != NULL;
}

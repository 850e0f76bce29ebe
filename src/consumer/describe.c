/* SPDX-License-Identifier: Apache-2.0
 *
 * describe.c -- DescribeGroups and ListGroups.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/consumer_private.h"
#include "consumer/modern_private.h"

static bool describe_member(const struct consumer_group *group,
                            const struct consumer_member *member, struct arena *arena,
                            struct consumer_member_view *view)
{
    view->id = consumer_text_export(arena, &member->id);
    view->instance_id = consumer_text_export(arena, &member->instance_id);
    view->client_id = consumer_text_export(arena, &member->client_id);
    view->client_host = consumer_text_export(arena, &member->client_host);
    /* As in Kafka, members of a group that is not stable have no metadata, and keep the assignments
     * of the last generation. */
    static const struct consumer_text nothing = {NULL, 0};
    bool is_settled = group->state == CONSUMER_GROUP_STABLE;
    view->metadata = consumer_text_export_bytes(
        arena, is_settled ? consumer_member_metadata(member, &group->protocol) : &nothing);
    view->assignment = consumer_text_export_bytes(arena, &member->assignment);
    return view->id.length >= 0 && view->metadata.length >= 0 && view->assignment.length >= 0;
}

static void describe_head(const struct consumer_group *group, struct consumer_group_view *view)
{
    view->state = consumer_group_state_name(group->state);
    view->protocol_type = consumer_text_view(&group->protocol_type);
    view->protocol = group->state == CONSUMER_GROUP_STABLE ? consumer_text_view(&group->protocol)
                                                           : (struct wire_string){"", 0};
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
    if (group->modern != NULL) {
        modern_view_head(group->modern, view);
        return modern_view_members(group->modern, arena, view);
    }
    describe_head(group, view);
    view->protocol_type = consumer_text_export(arena, &group->protocol_type);
    if (group->state == CONSUMER_GROUP_STABLE) {
        view->protocol = consumer_text_export(arena, &group->protocol);
    }
    view->members =
        arena_allocate_array(arena, (size_t)group->member_count, sizeof(view->members[0]));
    if (view->members == NULL) {
        return false;
    }
    list_for_each(&group->members, node)
    {
        if (!describe_member(group, container_of(node, struct consumer_member, node), arena,
                             &view->members[view->member_count++])) {
            return false;
        }
    }
    return true;
}

bool consumer_group_next(const struct consumer_table *table, size_t *position,
                         struct consumer_group_view *view)
{
    const struct consumer_group *group = map_next(&table->groups, position);
    if (group == NULL) {
        return false;
    }
    *view = (struct consumer_group_view){.id = consumer_text_view(&group->id)};
    if (group->modern != NULL) {
        modern_view_head(group->modern, view);
    } else {
        describe_head(group, view);
        view->member_count = group->member_count;
    }
    return true;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * classic_kind.c -- the operations of classic groups (kind.h), and their views.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/consumer_private.h"

static void view_head(const struct consumer_group *group, struct consumer_group_view *view)
{
    view->state = consumer_group_state_name(group->state);
    view->protocol = group->state == CONSUMER_GROUP_STABLE ? consumer_text_view(&group->protocol)
                                                           : (struct wire_string){"", 0};
    view->member_count = group->member_count;
}

static bool view_member(const struct consumer_group *group, const struct consumer_member *member,
                        struct arena *arena, struct consumer_member_view *view)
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

static bool view_members(const struct consumer_group *group, struct arena *arena,
                         struct consumer_group_view *view)
{
    view->members =
        arena_allocate_array(arena, (size_t)group->member_count, sizeof(view->members[0]));
    view->member_count = 0;
    list_for_each(&group->members, node)
    {
        if (view->members == NULL ||
            !view_member(group, container_of(node, struct consumer_member, node), arena,
                         &view->members[view->member_count++])) {
            return false;
        }
    }
    return true;
}

const struct group_kind classic_kind = {
    .type = CONSUMER_TYPE_CLASSIC,
    .name = "classic",
    .takes_classic_members = true,
    .takes_offsets = true,
    .restore = consumer_group_restore,
    .check_deadlines = consumer_group_check_deadlines,
    .check_commit = classic_check_commit,
    .view_head = view_head,
    .view_members = view_members,
    .walk_members = classic_walk_members,
};

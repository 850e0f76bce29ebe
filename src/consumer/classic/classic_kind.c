/* SPDX-License-Identifier: Apache-2.0
 *
 * classic_kind.c -- the operations of classic groups (kind.h), and their views.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "consumer/classic/classic_private.h"

void consumer_group_dismiss(struct consumer_group *group, enum wire_error error)
{
    consumer_respond_syncs(group, error);
    list_for_each(&group->members, node)
    {
        struct consumer_member *member = container_of(node, struct consumer_member, node);
        if (member->join != NULL) {
            consumer_respond_join(member, error);
        }
        consumer_member_remove(group, member);
    }
    list_for_each(&group->promised, node)
    {
        consumer_promised_remove(group, container_of(node, struct promised_member, node));
    }
    ensure(group->member_count == 0 && group->promised_by_id.count == 0 && group->leader == NULL);
    ensure(group->joined_count == 0 && group->member_bytes == 0 && group->supported.count == 0);
    group->generation = 0;
    group->is_first_delay = false;
    consumer_text_free(&group->protocol);
    consumer_text_free(&group->sent_value);
}

static bool restore(struct consumer_group *group)
{
    bool is_whole = consumer_group_restore(group);
    /* A record has no leader after a departure or a downgrade.  A group has too many members after
     * the limit was lowered, and the rebalance then refuses the last ones. */
    if (group->member_count > 0 &&
        (group->leader == NULL || group->member_count > group->table->limits.members_max)) {
        consumer_group_rebalance(group);
    }
    return is_whole;
}

static enum wire_error check_commit(struct consumer_group *group,
                                    const struct consumer_commit *commit)
{
    struct consumer_member *member = NULL;
    enum wire_error error =
        consumer_member_check(group, commit->member_id, commit->instance_id, &member);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (commit->generation != group->generation) {
        return WIRE_ERROR_ILLEGAL_GENERATION;
    }
    if (commit->is_transactional) {
        return WIRE_ERROR_NONE; /* the producer's request is no sign of life of the member */
    }
    if (group->state == CONSUMER_GROUP_COMPLETING_REBALANCE) {
        return WIRE_ERROR_REBALANCE_IN_PROGRESS; /* another member may have its partitions by now */
    }
    consumer_member_touch(group, member);
    return WIRE_ERROR_NONE;
}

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

static bool walk_member(const struct consumer_group *group, const struct consumer_member *member,
                        const struct consumer_progress_visitor *visitor, void *context)
{
    const struct consumer_table *table = group->table;
    int64_t silent_ms = table->now_ms - (member->session_deadline_ms - member->session_timeout_ms);
    const struct consumer_reader reader = {
        .id = consumer_text_view(&member->id),
        .client_id = consumer_text_view(&member->client_id),
        .client_host = consumer_text_view(&member->client_host),
        .heard_ms = table->wall_ms - (silent_ms > 0 ? silent_ms : 0),
    };
    return visitor->member(context, &reader) &&
           (!consumer_group_tells_subscriptions(group) ||
            consumer_assignment_walk(consumer_text_bytes(&member->assignment), visitor, context));
}

static bool walk_members(const struct consumer_group *group,
                         const struct consumer_progress_visitor *visitor, void *context)
{
    list_for_each(&group->members, node)
    {
        if (!walk_member(group, container_of(node, struct consumer_member, node), visitor,
                         context)) {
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
    .restore = restore,
    .dismiss = consumer_group_dismiss,
    .check_deadlines = consumer_group_check_deadlines,
    .check_commit = check_commit,
    .view_head = view_head,
    .view_members = view_members,
    .walk_members = walk_members,
};

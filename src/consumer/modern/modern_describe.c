/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_describe.c -- ConsumerGroupDescribe, and modern groups in the views of consumer.h.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/modern/modern_private.h"

static const char *state_name(const struct modern_group *modern)
{
    if (modern->member_count == 0) {
        return "Empty";
    }
    if (modern->epoch != modern->target_epoch) {
        return "Assigning";
    }
    list_for_each(&modern->members, node)
    {
        const struct modern_member *member = modern_member_at(node);
        if (member->state != MODERN_MEMBER_STABLE || member->epoch != modern->target_epoch) {
            return "Reconciling";
        }
    }
    return "Stable";
}

static bool copy(struct arena *arena, const struct consumer_text *text, struct wire_string *to)
{
    return consumer_string_export(arena, consumer_text_view(text), to);
}

/* ---- ConsumerGroupDescribe ---- */

/* A partition counts as assigned until its member has given it up. */
static bool list_owned(const struct modern_host *host, const struct modern_member *member,
                       struct arena *arena, struct modern_assignment *listed)
{
    struct modern_partitions owned = modern_partitions_copy(&member->assigned);
    for (uint32_t i = 0; i < member->revoking.count; i++) {
        modern_partitions_add(&owned, member->revoking.items[i]);
    }
    modern_partitions_sort(&owned);
    bool fits = modern_partitions_list_named(&owned, host, arena, listed);
    modern_partitions_free(&owned);
    return fits;
}

static bool describe_member(const struct modern_host *host, const struct modern_member *member,
                            struct arena *arena, struct modern_member_view *view)
{
    view->epoch = member->epoch;
    view->is_classic = modern_member_is_classic(member);
    view->topics = modern_names_list(&member->topics, arena);
    view->topic_count = member->topics.count;
    view->pattern = wire_string_from("");
    return view->topics != NULL && copy(arena, &member->id, &view->id) &&
           copy(arena, &member->instance_id, &view->instance_id) &&
           copy(arena, &member->rack, &view->rack) &&
           copy(arena, &member->client_id, &view->client_id) &&
           copy(arena, &member->client_host, &view->client_host) &&
           (member->pattern == NULL || copy(arena, &member->pattern->text, &view->pattern)) &&
           list_owned(host, member, arena, &view->assignment) &&
           modern_partitions_list_named(&member->target, host, arena, &view->target);
}

static bool describe(const struct modern_group *modern, struct arena *arena,
                     struct modern_group_view *view)
{
    struct modern_member_view *members =
        arena_allocate_array(arena, (size_t)modern->member_count, sizeof members[0]);
    int32_t count = 0;
    list_for_each(&modern->members, node)
    {
        if (members == NULL || !describe_member(modern_host_of(modern), modern_member_at(node),
                                                arena, &members[count++])) {
            return false;
        }
    }
    struct consumer_group_view head;
    modern->group->kind->view_head(modern->group, &head);
    *view = (struct modern_group_view){.state = head.state,
                                       .epoch = modern->epoch,
                                       .assignment_epoch = modern->target_epoch,
                                       .assignor = head.protocol.data,
                                       .members = members,
                                       .member_count = count};
    return true;
}

enum wire_error modern_describe_kind(const struct consumer_table *table,
                                     const struct group_kind *kind, struct wire_string group_id,
                                     struct arena *arena, struct modern_group_view *view)
{
    *view = (struct modern_group_view){.state = "", .assignor = ""};
    enum wire_error error = consumer_group_check(table, group_id);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    const struct consumer_group *group = consumer_group_find(table, group_id);
    if (group == NULL || group->kind != kind) {
        view->error_message = group == NULL ? "The group does not exist."
                              : consumer_group_is_classic(group)
                                  ? "The group uses the classic protocol."
                                  : "The group has another type.";
        return WIRE_ERROR_GROUP_ID_NOT_FOUND;
    }
    if (modern_metadata_version(table) == 0) {
        return WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    if (!describe(group->modern, arena, view)) {
        view->error_message = "The group is too large to describe.";
        return WIRE_ERROR_UNKNOWN_SERVER_ERROR;
    }
    return WIRE_ERROR_NONE;
}

enum wire_error modern_describe(const struct consumer_table *table, struct wire_string group_id,
                                struct arena *arena, struct modern_group_view *view)
{
    return modern_describe_kind(table, &modern_kind, group_id, arena, view);
}

/* ---- The views of consumer.h ---- */

void modern_view_head(const struct consumer_group *group, struct consumer_group_view *view)
{
    const struct modern_group *modern = group->modern;
    view->state = state_name(modern);
    view->protocol = wire_string_from(assignor_name(modern_group_assignor(modern)));
    view->member_count = modern->member_count;
}

/* Frees the text. */
static bool move(struct arena *arena, struct consumer_text text, struct wire_bytes *to)
{
    *to = consumer_text_export_bytes(arena, &text);
    consumer_text_free(&text);
    return to->length >= 0;
}

static bool view_member(const struct modern_host *host, const struct modern_member *member,
                        struct arena *arena, struct consumer_member_view *view)
{
    return copy(arena, &member->id, &view->id) &&
           copy(arena, &member->instance_id, &view->instance_id) &&
           copy(arena, &member->client_id, &view->client_id) &&
           copy(arena, &member->client_host, &view->client_host) &&
           move(arena, migration_write_subscription(member), &view->metadata) &&
           move(arena, migration_write_assignment(host, member), &view->assignment);
}

bool modern_view_members(const struct consumer_group *group, struct arena *arena,
                         struct consumer_group_view *view)
{
    const struct modern_group *modern = group->modern;
    view->members =
        arena_allocate_array(arena, (size_t)modern->member_count, sizeof view->members[0]);
    view->member_count = 0;
    list_for_each(&modern->members, node)
    {
        if (view->members == NULL || !view_member(modern_host_of(modern), modern_member_at(node),
                                                  arena, &view->members[view->member_count++])) {
            return false;
        }
    }
    return true;
}

struct consumer_reader modern_member_reader(const struct consumer_table *table,
                                            const struct modern_member *member)
{
    return (struct consumer_reader){
        .id = consumer_text_view(&member->id),
        .client_id = consumer_text_view(&member->client_id),
        .client_host = consumer_text_view(&member->client_host),
        .heard_ms = table->wall_ms - (table->now_ms - member->heard_ms),
    };
}

bool modern_walk_members(const struct consumer_group *group,
                         const struct consumer_progress_visitor *visitor, void *context)
{
    const struct modern_group *modern = group->modern;
    const struct modern_host *host = modern_host_of(modern);
    list_for_each(&modern->members, node)
    {
        const struct modern_member *member = modern_member_at(node);
        const struct consumer_reader reader = modern_member_reader(group->table, member);
        if (!visitor->member(context, &reader)) {
            return false;
        }
        for (uint32_t i = 0; i < member->assigned.count; i++) {
            const struct modern_partition *partition = &member->assigned.items[i];
            struct modern_topic topic;
            if (host->topic_by_id(host->owner, &partition->topic_id, &topic) &&
                !visitor->assigned(context, topic.name, partition->index)) {
                return false;
            }
        }
    }
    return true;
}

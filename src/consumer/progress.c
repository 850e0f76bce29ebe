/* SPDX-License-Identifier: Apache-2.0
 *
 * progress.c -- see progress.h.
 */
#include "consumer/progress.h"

#include "base/assert.h"
#include "consumer/consumer_private.h"
#include "consumer/modern/modern_private.h"

bool consumer_assignment_walk(struct wire_bytes assignment,
                              const struct consumer_progress_visitor *visitor, void *context)
{
    if (assignment.length <= 0) {
        return true;
    }
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, assignment.data, (size_t)assignment.length, NULL);
    (void)wire_read_int16(&cursor); /* all versions begin alike */
    int32_t topic_count = wire_read_int32(&cursor);
    for (int32_t i = 0; i < topic_count && cursor.error == NULL; i++) {
        uint16_t length = wire_read_uint16(&cursor);
        struct wire_string topic = {(const char *)wire_read_raw(&cursor, length), length};
        int32_t count = wire_read_int32(&cursor);
        if (count <= 0 && cursor.error == NULL && !visitor->assigned(context, topic, -1)) {
            return false; /* the visitor bounds the walk, so it must hear of empty topics too */
        }
        for (int32_t j = 0; j < count && cursor.error == NULL; j++) {
            int32_t partition = wire_read_int32(&cursor);
            if (cursor.error == NULL && !visitor->assigned(context, topic, partition)) {
                return false;
            }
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

bool classic_walk_members(const struct consumer_group *group,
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

bool consumer_progress_walk(const struct consumer_table *table, struct wire_string group_id,
                            const struct consumer_progress_visitor *visitor, void *context)
{
    const struct consumer_group *group = consumer_group_find(table, group_id);
    require(group != NULL);
    if (!group->kind->walk_members(group, visitor, context)) {
        return false;
    }
    size_t place = 0;
    const struct kept_offset *kept = NULL;
    while ((kept = map_next(&group->offsets, &place)) != NULL) {
        struct uuid topic_id;
        const struct consumer_position position = {kept_offset_topic(kept), kept->partition,
                                                   kept->offset, kept->commit_ms, kept->moved_ms};
        if (consumer_offset_state(table, kept, &topic_id) == CONSUMER_PARTITION_PRESENT &&
            !visitor->committed(context, &position)) {
            return false;
        }
    }
    return true;
}

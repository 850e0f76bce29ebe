/* SPDX-License-Identifier: Apache-2.0
 *
 * progress.c -- see progress.h.
 */
#include "consumer/progress.h"

#include "base/assert.h"
#include "consumer/consumer_private.h"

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

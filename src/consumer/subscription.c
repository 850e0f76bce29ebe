/* SPDX-License-Identifier: Apache-2.0
 *
 * subscription.c -- reads the topics of a consumer group's members from the metadata of their joins
 * (ConsumerProtocolSubscription: version, then the names of the topics).
 *
 * Locality: the shard of the partition.
 */
#include "consumer/consumer_private.h"

#include <string.h>

/* Also returns true when the metadata cannot be read: in doubt a topic is in use. */
static bool reads(const struct consumer_text *metadata, struct wire_string topic)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, (const uint8_t *)metadata->data, (size_t)metadata->length, NULL);
    (void)wire_read_int16(&cursor);
    int32_t count = wire_read_int32(&cursor);
    for (int32_t i = 0; i < count && cursor.error == NULL; i++) {
        int16_t length = wire_read_int16(&cursor);
        const uint8_t *name = length >= 0 ? wire_read_raw(&cursor, (size_t)length) : NULL;
        if (name != NULL && length == topic.length &&
            memcmp(name, topic.data, (size_t)length) == 0) {
            return true;
        }
    }
    return cursor.error != NULL;
}

bool consumer_group_tells_subscriptions(const struct consumer_group *group)
{
    return group->kind != &classic_kind || consumer_group_uses_consumer_protocol(group);
}

bool consumer_group_uses_consumer_protocol(const struct consumer_group *group)
{
    return consumer_text_equal(&group->protocol_type, CONSUMER_PROTOCOL_TYPE,
                               sizeof CONSUMER_PROTOCOL_TYPE - 1);
}

bool classic_subscribes(const struct consumer_group *group, struct wire_string topic)
{
    list_for_each(&group->members, node)
    {
        const struct consumer_member *member = container_of(node, struct consumer_member, node);
        for (int32_t i = 0; i < member->protocol_count; i++) {
            if (reads(&member->protocols[i].metadata, topic)) {
                return true;
            }
        }
    }
    return false;
}

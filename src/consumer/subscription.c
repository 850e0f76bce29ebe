/* SPDX-License-Identifier: Apache-2.0
 *
 * subscription.c -- reads the topics of a consumer group's members from the metadata of their joins
 * (ConsumerProtocolSubscription: version, then the names of the topics).
 *
 * Locality: the shard of the partition.
 */
#include "consumer/consumer_private.h"

bool consumer_group_tells_subscriptions(const struct consumer_group *group)
{
    return !consumer_group_is_classic(group) || consumer_group_uses_consumer_protocol(group);
}

bool consumer_group_uses_consumer_protocol(const struct consumer_group *group)
{
    return consumer_text_equal(&group->protocol_type, CONSUMER_PROTOCOL_TYPE,
                               sizeof CONSUMER_PROTOCOL_TYPE - 1);
}

/* Leaves out names without a topic, of which a member can list millions. */
static void add_topic(struct consumer_subscriptions *subscriptions, struct wire_string name)
{
    const struct consumer_host *host = &subscriptions->group->table->host;
    struct uuid topic_id;
    if (map_get_bytes(&subscriptions->topics, name.data, (size_t)name.length) == NULL &&
        host->find_partition(host->owner, name, 0, &topic_id) != CONSUMER_PARTITION_ABSENT) {
        map_put_bytes(&subscriptions->topics, name.data, (size_t)name.length, subscriptions);
    }
}

static void read_metadata(struct consumer_subscriptions *subscriptions,
                          const struct consumer_text *metadata)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, (const uint8_t *)metadata->data, (size_t)metadata->length, NULL);
    (void)wire_read_int16(&cursor);
    int32_t count = wire_read_int32(&cursor);
    for (int32_t i = 0; i < count && cursor.error == NULL; i++) {
        int16_t length = wire_read_int16(&cursor);
        const uint8_t *name = length > 0 ? wire_read_raw(&cursor, (size_t)length) : NULL;
        if (name != NULL) {
            add_topic(subscriptions, (struct wire_string){(const char *)name, length});
        }
    }
    subscriptions->has_invalid |= cursor.error != NULL;
}

static void read_members(struct consumer_subscriptions *subscriptions)
{
    list_for_each(&subscriptions->group->members, node)
    {
        const struct consumer_member *member = container_of(node, struct consumer_member, node);
        for (int32_t i = 0; i < member->protocol_count; i++) {
            read_metadata(subscriptions, &member->protocols[i].metadata);
        }
    }
    subscriptions->is_read = true;
}

bool consumer_subscriptions_have(struct consumer_subscriptions *subscriptions,
                                 struct wire_string topic)
{
    const struct consumer_group *group = subscriptions->group;
    if (!consumer_group_is_classic(group)) {
        return group->kind->subscribes(group, topic);
    }
    if (!subscriptions->is_read) {
        read_members(subscriptions);
    }
    return subscriptions->has_invalid ||
           map_get_bytes(&subscriptions->topics, topic.data, wire_string_bytes(topic)) != NULL;
}

void consumer_subscriptions_free(struct consumer_subscriptions *subscriptions)
{
    map_free(&subscriptions->topics);
}

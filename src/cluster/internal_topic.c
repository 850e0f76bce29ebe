/* SPDX-License-Identifier: Apache-2.0
 *
 * internal_topic.c -- see internal_topic.h.
 */
#include "cluster/internal_topic.h"

#include "base/assert.h"
#include "cluster/cluster.h"

#define REPLACEMENT 0xfffd

const struct internal_topic internal_topics[] = {
#define INTERNAL_TOPIC(id, name, type, ...) {id, {name, sizeof(name) - 1}, type},
#include "cluster/internal_topic_table.h"
#undef INTERNAL_TOPIC
};

#define ROWS (sizeof internal_topics / sizeof internal_topics[0])

const struct internal_topic *internal_topic_find(struct wire_string name)
{
    for (size_t i = 0; i < ROWS; i++) {
        if (i != INTERNAL_TOPIC_SCHEMAS && wire_string_equal(name, internal_topics[i].name.data)) {
            return &internal_topics[i];
        }
    }
    return NULL;
}

/* No random id begins like this, because its seventh byte gives the version 4. */
static const uint8_t schemas_mark[] = {'_', 's', 'c', 'h', 'e', 'm', 'a', 's'};

void internal_topic_mark_schemas(struct uuid *id)
{
    memcpy(id->bytes, schemas_mark, sizeof schemas_mark);
}

const struct internal_topic *internal_topic_of(struct wire_string name, const struct uuid *id)
{
    const struct internal_topic *schemas = &internal_topics[INTERNAL_TOPIC_SCHEMAS];
    bool is_marked = memcmp(id->bytes, schemas_mark, sizeof schemas_mark) == 0;
    return is_marked && wire_string_same(name, schemas->name) ? schemas : internal_topic_find(name);
}

bool internal_topic_is_schemas(const struct cluster_topic *topic)
{
    return internal_topic_of(wire_string_from(topic->name), &topic->id) ==
           &internal_topics[INTERNAL_TOPIC_SCHEMAS];
}

bool internal_topic_has_name(const struct cluster_metadata *metadata, struct wire_string name)
{
    const struct cluster_topic *topic =
        cluster_topic_find(metadata, name.data, (size_t)name.length);
    return topic != NULL ? topic->is_internal : internal_topic_find(name) != NULL;
}

const struct internal_topic *internal_topic_of_coordinator(int8_t coordinator_type)
{
    for (size_t i = 0; i < ROWS; i++) {
        if (coordinator_type >= 0 && internal_topics[i].coordinator_type == coordinator_type) {
            return &internal_topics[i];
        }
    }
    return NULL;
}

/* ---- Keys, which Kafka hashes as Java strings: over their UTF-16 code units ---- */

static bool is_continuation(const uint8_t *at, const uint8_t *end)
{
    return at < end && (*at & 0xc0) == 0x80;
}

/* Returns the code point at *position and moves the position behind it.  Each byte that is no UTF-8
 * reads as U+FFFD. */
static uint32_t next_code_point(const uint8_t **position, const uint8_t *end)
{
    const uint8_t *at = *position;
    uint32_t lead = *at++;
    uint32_t more = lead >= 0xf0 ? 3 : lead >= 0xe0 ? 2 : 1;
    *position = at;
    if (lead < 0x80) {
        return lead;
    }
    if (lead < 0xc2 || lead > 0xf4) {
        return REPLACEMENT;
    }
    uint32_t code_point = lead & (0x3fu >> more);
    for (uint32_t i = 0; i < more; i++) {
        if (!is_continuation(at, end)) {
            return REPLACEMENT;
        }
        code_point = code_point << 6 | (*at++ & 0x3fu);
    }
    static const uint32_t min[] = {0, 0x80, 0x800, 0x10000};
    if (code_point < min[more] || code_point > 0x10ffff ||
        (code_point >= 0xd800 && code_point < 0xe000)) {
        return REPLACEMENT;
    }
    *position = at;
    return code_point;
}

int32_t internal_topic_partition_of(struct wire_string key, int32_t partition_count)
{
    require(partition_count > 0);
    const uint8_t *at = (const uint8_t *)key.data;
    const uint8_t *end = at + (key.length > 0 ? key.length : 0);
    uint32_t hash = 0;
    while (at < end) {
        uint32_t code_point = next_code_point(&at, end);
        if (code_point >= 0x10000) {
            hash = hash * 31 + (0xd800 + ((code_point - 0x10000) >> 10));
            hash = hash * 31 + (0xdc00 + ((code_point - 0x10000) & 0x3ff));
        } else {
            hash = hash * 31 + code_point;
        }
    }
    uint32_t magnitude = (int32_t)hash < 0 ? 0 - hash : hash;
    if (magnitude > INT32_MAX) {
        magnitude = 0; /* Kafka maps the smallest integer to this value */
    }
    return (int32_t)(magnitude % (uint32_t)partition_count);
}

const struct cluster_topic *internal_topic_in(const struct cluster_metadata *metadata,
                                              enum internal_topic_id id)
{
    struct wire_string name = internal_topics[id].name;
    const struct cluster_topic *topic =
        cluster_topic_find(metadata, name.data, (size_t)name.length);
    return topic != NULL && topic->is_internal ? topic : NULL;
}

uint64_t internal_topic_raft_group(const struct cluster_metadata *metadata,
                                   enum internal_topic_id id, struct wire_string key)
{
    const struct cluster_topic *topic = internal_topic_in(metadata, id);
    if (topic == NULL) {
        return 0;
    }
    int32_t partition = internal_topic_partition_of(key, (int32_t)topic->partition_count);
    return topic->partitions[partition].raft_group_id;
}

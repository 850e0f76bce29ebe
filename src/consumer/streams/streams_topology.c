/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_topology.c -- checks a topology, and links its subtopologies to their topics.
 *
 * A topology from a request is first encoded as its record.  So a new coordinator takes the same
 * way, and equal topologies have equal bytes.
 */
#include "consumer/streams/streams_topology.h"

#include "base/memory.h"
#include "consumer/modern/modern_private.h"

#include <stdlib.h>

typedef struct streams_topology_record_subtopology subtopology_record;
typedef struct streams_topology_record_topic_info topic_record;

#define TOO_LARGE "The topology has over 1,000 subtopologies, 10,000 topics or 4 MiB."

/* ---- Checks ---- */

static bool are_below(const int16_t *indexes, int32_t count, int32_t end)
{
    for (int32_t i = 0; i < count; i++) {
        if (indexes[i] < 0 || indexes[i] >= end) {
            return false;
        }
    }
    return true;
}

static const char *find_flaw(const subtopology_record *record)
{
    if (record->subtopology_id.length > STREAMS_SUBTOPOLOGY_ID_BYTES_MAX) {
        return "The id of a subtopology has over 64 bytes.";
    }
    if (record->source_topics_count + record->repartition_source_topics_count == 0) {
        return "A subtopology reads no topic.";
    }
    for (int32_t i = 0; i < record->state_changelog_topics_count; i++) {
        if (record->state_changelog_topics[i].partitions != 0) {
            return "A changelog topic must leave its number of partitions open.";
        }
    }
    for (int32_t i = 0; i < record->repartition_source_topics_count; i++) {
        if (record->repartition_source_topics[i].partitions < 0) {
            return "A repartition topic has a negative number of partitions.";
        }
    }
    for (int32_t i = 0; i < record->copartition_groups_count; i++) {
        const struct streams_topology_record_copartition_group *group =
            &record->copartition_groups[i];
        if (!are_below(group->source_topics, group->source_topics_count,
                       record->source_topics_count) ||
            !are_below(group->repartition_source_topics, group->repartition_source_topics_count,
                       record->repartition_source_topics_count)) {
            return "A copartition group names a topic that its subtopology does not read.";
        }
    }
    return NULL;
}

/* Counts the topics in *topic_count. */
static const char *check(const struct streams_topology_record *record, size_t *topic_count)
{
    if (record->epoch < 0) {
        return "The epoch of the topology is negative.";
    }
    for (int32_t i = 0; i < record->subtopologies_count; i++) {
        const subtopology_record *each = &record->subtopologies[i];
        if (i > 0 && wire_string_compare(each[-1].subtopology_id, each->subtopology_id) >= 0) {
            return "Two subtopologies have the same id.";
        }
        const char *flaw = find_flaw(each);
        if (flaw != NULL) {
            return flaw;
        }
        *topic_count += (size_t)each->source_topics_count +
                        (size_t)each->repartition_source_topics_count +
                        (size_t)each->repartition_sink_topics_count +
                        (size_t)each->state_changelog_topics_count;
    }
    bool fits = record->subtopologies_count <= STREAMS_SUBTOPOLOGIES_MAX &&
                *topic_count <= STREAMS_TOPICS_MAX;
    return fits ? NULL : TOO_LARGE;
}

/* ---- Links ---- */

static struct streams_topic *enter(struct streams_topology *topology, struct wire_string name,
                                   enum streams_topic_use use, const topic_record *info)
{
    struct streams_topic *topic = map_get_bytes(&topology->by_name, name.data, (size_t)name.length);
    if (topic == NULL) {
        topic = &topology->topics[topology->topic_count++];
        *topic = (struct streams_topic){.name = name, .reader = -1};
        map_put_bytes(&topology->by_name, name.data, (size_t)name.length, topic);
    }
    if (use > topic->use) {
        topic->use = use;
        topic->info = info;
    }
    return topic;
}

/* Fills links, and returns their end. */
static struct streams_topic **link_topics(struct streams_topology *topology, int32_t index,
                                          struct streams_topic **links)
{
    const subtopology_record *record = &topology->record.subtopologies[index];
    struct streams_subtopology *linked = &topology->subtopologies[index];
    linked->record = record;
    linked->inputs = links;
    for (int32_t i = 0; i < record->source_topics_count; i++) {
        *links++ = enter(topology, record->source_topics[i], STREAMS_SOURCE, NULL);
    }
    for (int32_t i = 0; i < record->repartition_source_topics_count; i++) {
        const topic_record *info = &record->repartition_source_topics[i];
        *links++ = enter(topology, info->name, STREAMS_REPARTITION, info);
    }
    linked->input_count = (int32_t)(links - linked->inputs);
    for (int32_t i = 0; i < linked->input_count; i++) {
        linked->inputs[i]->reader = index;
    }
    linked->sinks = links;
    for (int32_t i = 0; i < record->repartition_sink_topics_count; i++) {
        *links++ = enter(topology, record->repartition_sink_topics[i], STREAMS_SINK, NULL);
    }
    linked->changelogs = links;
    for (int32_t i = 0; i < record->state_changelog_topics_count; i++) {
        const topic_record *info = &record->state_changelog_topics[i];
        *links++ = enter(topology, info->name, STREAMS_CHANGELOG, info);
    }
    return links;
}

static const char *build(struct streams_topology *topology)
{
    struct arena *arena = &topology->arena;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, (const uint8_t *)topology->value.data, (size_t)topology->value.length,
                     arena);
    if (topology->value.length > STREAMS_TOPOLOGY_BYTES_MAX ||
        wire_read_int16(&cursor) != MODERN_RECORD_VERSION ||
        !streams_topology_record_decode(&topology->record, MODERN_RECORD_VERSION, &cursor)) {
        return TOO_LARGE;
    }
    size_t topic_count = 0;
    const char *flaw = check(&topology->record, &topic_count);
    if (flaw != NULL) {
        return flaw;
    }
    arena->limit_bytes = SIZE_MAX;
    topology->subtopology_count = topology->record.subtopologies_count;
    topology->subtopologies = arena_allocate_array(arena, (size_t)topology->subtopology_count,
                                                   sizeof topology->subtopologies[0]);
    topology->topics = arena_allocate_array(arena, topic_count, sizeof topology->topics[0]);
    struct streams_topic **links =
        arena_allocate_array(arena, topic_count, sizeof(struct streams_topic *));
    for (int32_t i = 0; i < topology->subtopology_count; i++) {
        links = link_topics(topology, i, links);
    }
    return streams_can_configure(topology)
               ? NULL
               : "No source topic leads to one of the repartition topics, so its number of "
                 "partitions is unknown.";
}

struct streams_topology *streams_topology_from_record(struct wire_bytes value, const char **flaw)
{
    struct streams_topology *topology = memory_allocate_zeroed(sizeof *topology);
    topology->value = consumer_text_copy(value.data, value.length);
    arena_init(&topology->arena, STREAMS_TOPOLOGY_BYTES_MAX * (size_t)2);
    map_init(&topology->by_name);
    *flaw = build(topology);
    if (*flaw != NULL) {
        streams_topology_free(topology);
        return NULL;
    }
    return topology;
}

void streams_topology_free(struct streams_topology *topology)
{
    if (topology != NULL) {
        map_free(&topology->by_name);
        arena_free(&topology->arena);
        consumer_text_free(&topology->value);
        memory_free(topology);
    }
}

/* ---- From a request ---- */

static topic_record *record_topics(const struct streams_group_heartbeat_request_topic_info *given,
                                   int32_t count, struct arena *arena)
{
    topic_record *topics = arena_allocate_array(arena, (size_t)count, sizeof topics[0]);
    for (int32_t i = 0; i < count; i++) {
        struct streams_topology_record_topic_config *configs =
            arena_allocate_array(arena, (size_t)given[i].topic_configs_count, sizeof configs[0]);
        for (int32_t j = 0; j < given[i].topic_configs_count; j++) {
            configs[j].key = given[i].topic_configs[j].key;
            configs[j].value = given[i].topic_configs[j].value;
        }
        topics[i] = (topic_record){given[i].name, given[i].partitions, given[i].replication_factor,
                                   configs, given[i].topic_configs_count};
    }
    return topics;
}

static subtopology_record
record_subtopology(const struct streams_group_heartbeat_request_subtopology *given,
                   struct arena *arena)
{
    struct streams_topology_record_copartition_group *groups =
        arena_allocate_array(arena, (size_t)given->copartition_groups_count, sizeof groups[0]);
    for (int32_t i = 0; i < given->copartition_groups_count; i++) {
        const struct streams_group_heartbeat_request_copartition_group *from =
            &given->copartition_groups[i];
        groups[i].source_topics = from->source_topics;
        groups[i].source_topics_count = from->source_topics_count;
        groups[i].repartition_source_topics = from->repartition_source_topics;
        groups[i].repartition_source_topics_count = from->repartition_source_topics_count;
    }
    return (subtopology_record){
        .subtopology_id = given->subtopology_id,
        .source_topics = given->source_topics,
        .source_topics_count = given->source_topics_count,
        .state_changelog_topics = record_topics(given->state_changelog_topics,
                                                given->state_changelog_topics_count, arena),
        .state_changelog_topics_count = given->state_changelog_topics_count,
        .repartition_sink_topics = given->repartition_sink_topics,
        .repartition_sink_topics_count = given->repartition_sink_topics_count,
        .repartition_source_topics = record_topics(given->repartition_source_topics,
                                                   given->repartition_source_topics_count, arena),
        .repartition_source_topics_count = given->repartition_source_topics_count,
        .copartition_groups = groups,
        .copartition_groups_count = given->copartition_groups_count,
    };
}

static int compare_ids(const void *left, const void *right)
{
    return wire_string_compare(((const subtopology_record *)left)->subtopology_id,
                               ((const subtopology_record *)right)->subtopology_id);
}

struct streams_topology *
streams_topology_from_request(const struct streams_group_heartbeat_request_topology *given,
                              const char **flaw)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    size_t count = (size_t)given->subtopologies_count;
    const struct streams_topology_record record = {
        given->epoch, arena_allocate_array(&arena, count, sizeof(subtopology_record)),
        given->subtopologies_count};
    for (size_t i = 0; i < count; i++) {
        record.subtopologies[i] = record_subtopology(&given->subtopologies[i], &arena);
    }
    qsort(record.subtopologies, count, sizeof(subtopology_record), compare_ids);
    struct wire_writer value;
    wire_writer_init(&value, 1024);
    wire_write_int16(&value, MODERN_RECORD_VERSION);
    streams_topology_record_encode(&record, MODERN_RECORD_VERSION, &value);
    arena_free(&arena);
    struct streams_topology *topology = streams_topology_from_record(
        (struct wire_bytes){value.buf->data, (int32_t)wire_writer_length(&value)}, flaw);
    wire_writer_free(&value);
    return topology;
}

/* ---- Finding ---- */

int32_t streams_subtopology_find(const struct streams_topology *topology, struct wire_string id)
{
    const subtopology_record key = {.subtopology_id = id};
    const subtopology_record *all = topology->record.subtopologies;
    const subtopology_record *found =
        topology->subtopology_count > 0
            ? bsearch(&key, all, (size_t)topology->subtopology_count, sizeof key, compare_ids)
            : NULL;
    return found != NULL ? (int32_t)(found - all) : -1;
}

const struct streams_topic *streams_topic_find(const struct streams_topology *topology,
                                               struct wire_string name)
{
    return map_get_bytes(&topology->by_name, name.data, wire_string_bytes(name));
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_configure.c -- derives the partitions of a topology's internal topics from those of its
 * source topics, and finds what keeps the group from running.
 *
 * The rules are those of Kafka Streams, so that an application finds its topics again when it
 * changes the protocol.  A repartition topic gets the most partitions among the inputs of its
 * writers, unless the application has fixed the number.  Topics that are joined must have the same
 * number.  A subtopology has a task, and its changelogs have a partition, for each partition of its
 * largest input.
 *
 * The number that a join forces on a topic also holds for the topics behind it.  Earlier releases
 * sized those without the join, and an application that has such topics keeps them.
 */
#include "consumer/streams/streams_topology.h"

#include <stdio.h>

enum { NAMED_TOPICS_MAX = 3, NAME_BYTES_MAX = 249 };

static int shown_bytes(const struct streams_topic *topic)
{
    return topic->name.length < NAME_BYTES_MAX ? topic->name.length : NAME_BYTES_MAX;
}

static bool is_flexible(const struct streams_topic *topic)
{
    return topic->use == STREAMS_REPARTITION && topic->info->partitions == 0;
}

static int32_t largest_input(const struct streams_subtopology *subtopology)
{
    int32_t most = 0;
    for (int32_t i = 0; i < subtopology->input_count; i++) {
        most = subtopology->inputs[i]->needed > most ? subtopology->inputs[i]->needed : most;
    }
    return most;
}

/* ---- Partitions ---- */

/* Each round carries the numbers at least one subtopology further. */
static void carry_sizes(struct streams_topology *topology)
{
    for (int32_t i = 0; i < topology->topic_count; i++) {
        struct streams_topic *topic = &topology->topics[i];
        topic->needed = is_flexible(topic) && !topic->is_pinned ? 0 : topic->needed;
    }
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (int32_t i = 0; i < topology->subtopology_count; i++) {
            const struct streams_subtopology *writer = &topology->subtopologies[i];
            int32_t most = largest_input(writer);
            for (int32_t j = 0; j < writer->record->repartition_sink_topics_count; j++) {
                if (is_flexible(writer->sinks[j]) && !writer->sinks[j]->is_pinned &&
                    writer->sinks[j]->needed < most) {
                    writer->sinks[j]->needed = most;
                    has_grown = true;
                }
            }
        }
    }
}

static void size_repartition_topics(struct streams_topology *topology, int32_t least_source)
{
    for (int32_t i = 0; i < topology->topic_count; i++) {
        struct streams_topic *topic = &topology->topics[i];
        topic->is_pinned = false;
        topic->needed = topic->use == STREAMS_REPARTITION ? topic->info->partitions : 0;
        if (topic->use == STREAMS_SOURCE) {
            topic->needed = topic->existing > least_source ? topic->existing : least_source;
        }
    }
    carry_sizes(topology);
}

bool streams_can_configure(struct streams_topology *topology)
{
    size_repartition_topics(topology, 1);
    for (int32_t i = 0; i < topology->topic_count; i++) {
        if (is_flexible(&topology->topics[i]) && topology->topics[i].needed == 0) {
            return false;
        }
    }
    return true;
}

static struct streams_topic *
copartitioned(const struct streams_subtopology *subtopology,
              const struct streams_topology_record_copartition_group *group, int32_t i)
{
    int32_t sources = group->source_topics_count;
    return subtopology->inputs[i < sources ? group->source_topics[i]
                                           : subtopology->record->source_topics_count +
                                                 group->repartition_source_topics[i - sources]];
}

static bool copartition(struct streams_topology *topology,
                        const struct streams_subtopology *subtopology,
                        const struct streams_topology_record_copartition_group *group)
{
    int32_t count = group->source_topics_count + group->repartition_source_topics_count;
    const struct streams_topic *fixed = NULL;
    int32_t most = 0;
    for (int32_t i = 0; i < count; i++) {
        const struct streams_topic *topic = copartitioned(subtopology, group, i);
        most = topic->needed > most ? topic->needed : most;
        if (!is_flexible(topic) && fixed != NULL && fixed->needed != topic->needed) {
            snprintf(topology->detail, sizeof topology->detail,
                     "The application joins %.*s with %d partitions and %.*s with %d. Repartition "
                     "one of them.",
                     shown_bytes(fixed), fixed->name.data, fixed->needed, shown_bytes(topic),
                     topic->name.data, topic->needed);
            return false;
        }
        fixed = is_flexible(topic) ? fixed : topic;
    }
    for (int32_t i = 0; i < count; i++) {
        struct streams_topic *topic = copartitioned(subtopology, group, i);
        topic->needed = fixed != NULL ? fixed->needed : most;
        topic->is_pinned |= fixed != NULL;
    }
    return true;
}

static bool count_tasks(struct streams_topology *topology)
{
    int64_t total = 0;
    for (int32_t i = 0; i < topology->subtopology_count; i++) {
        struct streams_subtopology *subtopology = &topology->subtopologies[i];
        subtopology->task_count = largest_input(subtopology);
        total += subtopology->task_count;
        for (int32_t j = 0; j < subtopology->record->state_changelog_topics_count; j++) {
            struct streams_topic *topic = subtopology->changelogs[j];
            if (topic->use == STREAMS_CHANGELOG && topic->needed < subtopology->task_count) {
                topic->needed = subtopology->task_count;
            }
        }
    }
    if (total > STREAMS_TASKS_MAX) {
        snprintf(topology->detail, sizeof topology->detail,
                 "The topology has over 100,000 tasks. Split the application.");
    }
    return total <= STREAMS_TASKS_MAX;
}

static bool copartition_all(struct streams_topology *topology)
{
    for (int32_t i = 0; i < topology->subtopology_count; i++) {
        const struct streams_subtopology *subtopology = &topology->subtopologies[i];
        for (int32_t j = 0; j < subtopology->record->copartition_groups_count; j++) {
            if (!copartition(topology, subtopology, &subtopology->record->copartition_groups[j])) {
                return false;
            }
        }
    }
    return true;
}

/* Returns false when the topics do not fit together. */
static bool size_topics(struct streams_topology *topology, bool carries_joins)
{
    size_repartition_topics(topology, 0);
    if (carries_joins && copartition_all(topology)) {
        carry_sizes(topology);
    }
    if (!copartition_all(topology) || !count_tasks(topology)) {
        return false;
    }
    for (int32_t i = 0; i < topology->topic_count; i++) {
        const struct streams_topic *topic = &topology->topics[i];
        if (streams_topic_is_internal(topic) && topic->existing != 0 &&
            topic->existing != topic->needed) {
            snprintf(topology->detail, sizeof topology->detail,
                     "The internal topic %.*s has %d partitions, but needs %d. Reset the "
                     "application, or add the partitions.",
                     shown_bytes(topic), topic->name.data, topic->existing, topic->needed);
            return false;
        }
    }
    return true;
}

/* ---- The status ---- */

/* Returns true, and names the first few, when source topics or internal topics are missing. */
static bool lacks(struct streams_topology *topology, bool is_internal)
{
    char *text = topology->detail;
    size_t size = sizeof topology->detail;
    size_t used =
        (size_t)snprintf(text, size, "%s topics are missing", is_internal ? "Internal" : "Source");
    int32_t count = 0;
    for (int32_t i = 0; i < topology->topic_count; i++) {
        const struct streams_topic *topic = &topology->topics[i];
        bool counts = is_internal ? streams_topic_is_internal(topic) : topic->use == STREAMS_SOURCE;
        if (counts && topic->existing == 0 && count++ < NAMED_TOPICS_MAX) {
            used += (size_t)snprintf(text + used, size - used, "%s %.*s", count == 1 ? ":" : ",",
                                     shown_bytes(topic), topic->name.data);
        }
    }
    if (count > NAMED_TOPICS_MAX) {
        snprintf(text + used, size - used, " and %d more.", count - NAMED_TOPICS_MAX);
    } else {
        snprintf(text + used, size - used, ".");
    }
    return count > 0;
}

void streams_configure(struct streams_topology *topology)
{
    if (lacks(topology, false)) {
        topology->status = STREAMS_MISSING_SOURCE_TOPICS;
    } else if (!size_topics(topology, true) && !size_topics(topology, false)) {
        (void)size_topics(topology, true); /* words the detail by the present rule */
        topology->status = STREAMS_INCORRECTLY_PARTITIONED_TOPICS;
    } else {
        topology->status = lacks(topology, true) ? STREAMS_MISSING_INTERNAL_TOPICS : STREAMS_READY;
    }
}

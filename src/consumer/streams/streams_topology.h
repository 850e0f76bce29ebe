/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_topology.h -- the topology of a streams group: its subtopologies, and the numbers of
 * their tasks and of the partitions of their internal topics.
 *
 * Locality: plain data.
 */
#ifndef CONSUMER_STREAMS_STREAMS_TOPOLOGY_H
#define CONSUMER_STREAMS_STREAMS_TOPOLOGY_H

#include "consumer/consumer_private.h"
#include "wire/streams_group_heartbeat.h"
#include "wire/streams_topology.h"

enum {
    STREAMS_SUBTOPOLOGIES_MAX = 1000,
    STREAMS_SUBTOPOLOGY_ID_BYTES_MAX = 64,
    STREAMS_TOPICS_MAX = 10000, /* a topic counts each time that a subtopology names it */
    STREAMS_TOPOLOGY_BYTES_MAX = 4 << 20,
    STREAMS_TASKS_MAX = 100000,
    STREAMS_DETAIL_BYTES = 1024,
};

/* Kafka's numbers, which heartbeats carry. */
enum streams_status {
    STREAMS_READY = -1,
    STREAMS_STALE_TOPOLOGY = 0,
    STREAMS_MISSING_SOURCE_TOPICS = 1,
    STREAMS_INCORRECTLY_PARTITIONED_TOPICS = 2,
    STREAMS_MISSING_INTERNAL_TOPICS = 3,
    STREAMS_SHUTDOWN_APPLICATION = 4,
    STREAMS_ASSIGNMENT_DELAYED = 5,
};

/* A topic with several uses has the last of these. */
enum streams_topic_use { STREAMS_SINK, STREAMS_CHANGELOG, STREAMS_REPARTITION, STREAMS_SOURCE };

struct streams_topic {
    struct wire_string name;
    enum streams_topic_use use;
    const struct streams_topology_record_topic_info *info; /* of a changelog or repartition topic */
    int32_t reader;   /* index of a subtopology; -1: none reads the topic */
    int32_t existing; /* partitions in the cluster; 0: no such topic */
    int32_t needed;   /* partitions that the topology needs; 0: not known */
    bool is_pinned;   /* a join with a topic of fixed size has set needed */
};

struct streams_subtopology {
    const struct streams_topology_record_subtopology *record;
    struct streams_topic **inputs; /* the source topics, then the repartition source topics */
    int32_t input_count;
    struct streams_topic **sinks; /* as many as the record has, and so are the changelogs */
    struct streams_topic **changelogs;
    int32_t task_count;
};

struct streams_topology {
    struct consumer_text value; /* of its record, with the version */
    struct arena arena;
    struct streams_topology_record record;     /* borrows from value */
    struct streams_subtopology *subtopologies; /* ascending by id */
    int32_t subtopology_count;
    struct streams_topic *topics;
    int32_t topic_count;
    struct map by_name; /* of topics */
    enum streams_status status;
    char detail[STREAMS_DETAIL_BYTES]; /* the status in words */
};

/* Both return NULL, and the reason in *flaw, when the topology is invalid or beyond a limit. */
struct streams_topology *
streams_topology_from_request(const struct streams_group_heartbeat_request_topology *given,
                              const char **flaw);
struct streams_topology *streams_topology_from_record(struct wire_bytes value, const char **flaw);
void streams_topology_free(struct streams_topology *topology); /* or NULL */

/* Returns the index of a subtopology, or -1. */
int32_t streams_subtopology_find(const struct streams_topology *topology, struct wire_string id);
const struct streams_topic *streams_topic_find(const struct streams_topology *topology,
                                               struct wire_string name);

/* ---- streams_configure.c ---- */

/* Derives the needed partitions, the numbers of tasks and the status from the existing topics. */
void streams_configure(struct streams_topology *topology);
/* Returns false when no source topic determines the partitions of some repartition topic. */
bool streams_can_configure(struct streams_topology *topology);

static inline bool streams_topic_is_internal(const struct streams_topic *topic)
{
    return topic->use == STREAMS_CHANGELOG || topic->use == STREAMS_REPARTITION;
}

#endif

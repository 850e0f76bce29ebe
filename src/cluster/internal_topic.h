/* SPDX-License-Identifier: Apache-2.0
 *
 * internal_topic.h -- finds internal topics (internal_topic_table.h), and the partition that
 * stores a key such as the id of a consumer group.
 *
 * Locality: any.
 */
#ifndef CLUSTER_INTERNAL_TOPIC_H
#define CLUSTER_INTERNAL_TOPIC_H

#include "wire/cursor.h"

#include <stdbool.h>
#include <stdint.h>

struct cluster_metadata;
struct cluster_topic;

enum internal_topic_id {
#define INTERNAL_TOPIC(id, ...) id,
#include "cluster/internal_topic_table.h"
#undef INTERNAL_TOPIC
    INTERNAL_TOPIC_COUNT
};

struct internal_topic {
    enum internal_topic_id id;
    struct wire_string name;
    int8_t coordinator_type; /* the key type of FindCoordinator; -1: only brokers call it */
};

/* By id. */
extern const struct internal_topic internal_topics[];

/* All three return NULL when there is no such internal topic.  The first knows only the names that
 * are reserved, and so never returns _schemas. */
const struct internal_topic *internal_topic_find(struct wire_string name);
const struct internal_topic *internal_topic_of(struct wire_string name, const struct uuid *id);
const struct internal_topic *internal_topic_of_coordinator(int8_t coordinator_type);
/* Returns true when the name is reserved, or is that of an internal topic that exists. */
bool internal_topic_has_name(const struct cluster_metadata *metadata, struct wire_string name);
/* Turns a random topic id into one that makes _schemas internal.  Replicas store the id, so they
 * know their state machine before they know the metadata. */
void internal_topic_mark_schemas(struct uuid *id);
bool internal_topic_is_schemas(const struct cluster_topic *topic);

/* Returns the partition that stores a key: the absolute value of Java's String.hashCode() of the
 * key, modulo the partition count.  Tools find the key where Kafka has it. */
int32_t internal_topic_partition_of(struct wire_string key, int32_t partition_count);
/* Returns NULL while the cluster lacks the topic. */
const struct cluster_topic *internal_topic_in(const struct cluster_metadata *metadata,
                                              enum internal_topic_id id);
/* Returns the Raft group whose leader coordinates a key, or 0 without the topic. */
uint64_t internal_topic_raft_group(const struct cluster_metadata *metadata,
                                   enum internal_topic_id id, struct wire_string key);

#endif

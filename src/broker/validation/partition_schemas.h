/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_schemas.h -- schema validation: admits a produced batch only if its records carry ids
 * of the topic's subjects.  A delay topic also demands the subjects of its targets, because nobody
 * could correct a record that is refused when it is due.
 *
 * The walk that checks the records of a batch also notes its few different ids.  So the leader
 * normally looks up one id for each batch, and reads the records again only to name those at fault.
 * A batch with an id that the cache lacks waits in the partition's line for the registry's answer.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_VALIDATION_PARTITION_SCHEMAS_H
#define BROKER_VALIDATION_PARTITION_SCHEMAS_H

#include "broker/partition/partition_feature.h"

struct arena;
struct cluster_metadata;
struct cluster_topic;
struct schema_check;

/* Prepares the check of the batches for a topic, with its demands in the arena.  Returns false when
 * the arena is exhausted. */
bool schema_check_init(struct schema_check *check, const struct cluster_metadata *metadata,
                       const struct cluster_topic *topic, struct arena *arena);

/* Judges the items that name it and have a schema_check.  A refusal is INVALID_RECORD with the
 * item's record errors, or retriable. */
extern const struct partition_feature validation_feature;

#endif

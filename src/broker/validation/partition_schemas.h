/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_schemas.h -- schema validation: admits a produced batch only if its records carry ids
 * of the topic's subjects.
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

/* Judges the items that name it and have a schema_check.  A refusal is INVALID_RECORD with the
 * item's record errors, or retriable. */
extern const struct partition_feature validation_feature;

#endif

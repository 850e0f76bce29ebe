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
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_PARTITION_PARTITION_SCHEMAS_H
#define BROKER_PARTITION_PARTITION_SCHEMAS_H

#include "wire/error.h"

#include <stdbool.h>

struct partition;
struct produce_item;

/* Judges an item with a schema_check.  Returns false when the item must wait; a call of
 * partition_append_held() will follow.  Otherwise *error is NONE, INVALID_RECORD with the item's
 * record errors, or retriable. */
bool partition_schemas_judge(struct partition *partition, struct produce_item *item,
                             enum wire_error *error, const char **message);

#endif

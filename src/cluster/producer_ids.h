/* SPDX-License-Identifier: Apache-2.0
 *
 * producer_ids.h -- tells which producer ids the applied controller log has given out.
 *
 * Locality: the shard of the metadata.
 */
#ifndef CLUSTER_PRODUCER_IDS_H
#define CLUSTER_PRODUCER_IDS_H

#include <stdbool.h>
#include <stdint.h>

struct cluster_metadata;

/* Returns true once the record that allocated the id is applied, and so every record before it. */
bool cluster_has_allocated(const struct cluster_metadata *metadata, int64_t producer_id);
int64_t cluster_next_producer_id(const struct cluster_metadata *metadata);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_parts.h -- the functions that the files of this folder call in each other.
 *
 * Locality: as each function says.
 */
#ifndef BROKER_SHARD_PARTS_H
#define BROKER_SHARD_PARTS_H

#include "broker/state/broker_process.h"
#include "broker/state/shard_service.h"

/* shard_service_table.c, shard_partitions.c */
extern const struct shard_service *const shard_service_table[];
/* Ends with NULL. */
extern const struct partition_feature *const partition_feature_table[];
extern const struct shard_service stored_partitions_service;

/* shard_start.c */
bool broker_shard_prepare(struct broker_shard *state, char *error, size_t error_size);
void broker_shard_run(struct shard *shard);
void broker_shard_free(struct broker_shard *state);
/* Call this when the source of the limits has changed (effective_config.h). */
void broker_shard_limits_changed(struct broker_shard *state);

/* shard_metadata.c, shard_hooks.c: see broker_hooks.h. */
void broker_shard_metadata_changed(struct broker_shard *state, const struct cluster_change *change);
void broker_shard_peer_connected(struct broker_shard *state, uint32_t broker_id);
void broker_shard_leader_changed(struct broker_shard *state, uint64_t raft_group_id,
                                 uint32_t leader);

/* shard_format.c: raises the format of the data directory if the feature level is ahead of it. */
void broker_shard_follow_level(struct broker_shard *state);

/* shard_end.c */
struct shard_end *shard_end_new(struct broker_shard *state);
void shard_end_free(struct shard_end *end);
/* Returns true when everything had ended before the loop stopped. */
bool shard_end_is_clean(const struct shard_end *end);
/* Begins the end of all shards; on shard 0. */
void broker_shard_stop_all(struct broker_shard *state);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * reconciler.h -- starts the replicas that the metadata assigns to this shard, and removes those
 * that it proves to be deleted or moved away.  In doubt it removes nothing.
 *
 * The requests of the controller leader (raft_group_flow.h) do the same faster, so the reconciler
 * waits a second for them after each change of the metadata.
 *
 * Locality: one on each shard, for the groups and with the metadata of this shard.
 */
#ifndef BROKER_RECONCILE_RECONCILER_H
#define BROKER_RECONCILE_RECONCILER_H

#include "broker/state/shard_service.h"

#include <stdbool.h>
#include <stdint.h>

struct cluster_topic;
struct partition_spec;
struct reconciler;

extern const struct shard_service reconciler_service;

/* Looks again in a second, because the metadata has changed. */
void reconciler_wake(struct reconciler *reconciler);
/* Looks again at once, after a change for which the controller leader sends no requests. */
void reconciler_hurry(struct reconciler *reconciler);
/* Notes a partition on disk that is not served, because the broker may open no more files.  The
 * reconciler logs it, and starts the partition when others have closed their files. */
void reconciler_note_unserved(struct reconciler *reconciler);

/* Returns true when this broker knows which groups are older than its data directory.  The broker
 * learns this when the metadata first names this broker. */
bool reconciler_knows_founding(const struct broker_shard *shard);
/* Returns true when the group may be older than this broker's data directory.  The broker may then
 * have forgotten its votes in the group, so its replica must join (data_directory.h). */
bool reconciler_must_join(const struct broker_shard *shard, uint64_t raft_group_id);

/* Fills in the specification of the partition's replica on this broker, which must be assigned to
 * it. */
void reconciler_spec_of(const struct broker_shard *shard, const struct cluster_topic *topic,
                        uint32_t partition, struct partition_spec *spec);

#endif

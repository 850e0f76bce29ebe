/* SPDX-License-Identifier: Apache-2.0
 *
 * group_host.h -- shows topics, racks and configs to groups of the consumer protocol, and runs
 * their large assignments on the compute thread.
 *
 * Locality: the shard of the coordinator, whose copy of the metadata is read.
 */
#ifndef BROKER_COORDINATOR_GROUP_HOST_H
#define BROKER_COORDINATOR_GROUP_HOST_H

#include "broker/state/shard_service.h"
#include "wire/error.h"

struct consumer_table;

void group_host_attach(struct broker_shard *shard, struct consumer_table *table);

#define GROUP_HOST_FEATURE_IS_OFF                                                                  \
    "The feature group.version is off: run flotilla cluster upgrade, or set "                      \
    "group.protocol=classic."
/* Returns NONE when the cluster serves the consumer protocol, and UNSUPPORTED_VERSION when it does
 * not.  Returns COORDINATOR_LOAD_IN_PROGRESS while the metadata is unknown. */
enum wire_error group_host_check_feature(const struct broker_shard *shard);

#define GROUP_HOST_STREAMS_ARE_OFF                                                                 \
    "The feature streams.version is off: run flotilla cluster upgrade, or set "                    \
    "group.protocol=classic."
/* Does the same for streams groups. */
enum wire_error group_host_check_streams(const struct broker_shard *shard);
/* Returns the error for a heartbeat, from the result of its feature's check.  A member with an
 * epoch has joined while the feature was on, so this broker's metadata lags.  The member then gets
 * NOT_COORDINATOR, because UNSUPPORTED_VERSION would end it. */
enum wire_error group_host_heartbeat_error(enum wire_error feature_error, int32_t member_epoch);

/* Keeps a closing shard until its assignors have returned. */
extern const struct shard_service assignor_service;

#endif

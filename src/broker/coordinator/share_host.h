/* SPDX-License-Identifier: Apache-2.0
 *
 * share_host.h -- brings the tasks of share groups to the leaders of the partitions.
 *
 * Locality: the shard of the coordinator, whose copy of the metadata is read.
 */
#ifndef BROKER_COORDINATOR_SHARE_HOST_H
#define BROKER_COORDINATOR_SHARE_HOST_H

#include "wire/error.h"

struct broker_shard;
struct consumer_table;
struct share_message;

void share_host_attach(struct broker_shard *shard, struct consumer_table *table);

/* Returns NONE when the cluster serves share groups, and UNSUPPORTED_VERSION when it does not.
 * Returns COORDINATOR_LOAD_IN_PROGRESS while the metadata is unknown. */
enum wire_error share_host_check_feature(const struct broker_shard *shard);
/* Returns what a client should know about the error of a request about a share group, or NULL. */
const char *share_host_explain(enum wire_error error);
/* Answers SHARE_MESSAGE_MEMBERS. */
void share_host_list_members(struct broker_shard *shard, const struct share_message *message);

#endif

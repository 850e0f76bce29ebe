/* SPDX-License-Identifier: Apache-2.0
 *
 * partitions.h -- asks the brokers for offsets and sizes of the chosen partitions of an admin
 * client.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_PARTITIONS_H
#define CLI_CLIENT_PARTITIONS_H

#include "cli/client/admin_client.h"

/* Fills OFFSET_START and OFFSET_END where a leader responds soon. */
void partitions_try_offsets(struct admin_client *admin);
/* Fills OFFSET_LOCAL_START in the same way: the first offset on the leader's disk. */
void partitions_try_local_starts(struct admin_client *admin);
/* Fills OFFSET_START and OFFSET_END for every chosen partition, and waits for leaders.  Returns
 * false after a message. */
bool partitions_list_offsets(struct admin_client *admin);
/* Sets OFFSET_STABLE to the last stable offset, at which readers with read_committed stop.  Returns
 * false after a message. */
bool partitions_list_stable(struct admin_client *admin);
/* Returns whether a transaction is open before OFFSET_END, which was measured first. */
bool partition_is_blocked(const struct admin_partition *partition);
/* Sets OFFSET_TARGET to the first record at or after a time, or else to the end.  Follows
 * partitions_list_offsets().  Returns false after a message. */
bool partitions_search_time(struct admin_client *admin, int64_t time_ms);
/* Fills the sizes, which stay unknown to a user without the permission to describe the cluster. */
void partitions_describe_sizes(struct admin_client *admin);

/* Sends one request about partitions, which are sorted by topic, and sets the error of each.
 * Returns false with the admin client's error. */
typedef bool partitions_request(struct admin_client *admin, struct admin_broker *leader,
                                struct admin_partition **partitions, int32_t count, void *context);
/* Asks the leaders about all chosen partitions, and again after errors that pass.  Returns false
 * after a message. */
bool partitions_call_leaders(struct admin_client *admin, partitions_request *call, void *context);
/* Does the same with the leaders that respond soon, and leaves the errors in the partitions. */
void partitions_try_leaders(struct admin_client *admin, partitions_request *call, void *context);
/* Returns the partition's error in words. */
const char *partition_error_text(const struct admin_client *admin,
                                 const struct admin_partition *partition);

#define PARTITIONS_PER_REQUEST_MAX 2000 /* of one request */

#endif

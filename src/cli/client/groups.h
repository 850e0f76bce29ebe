/* SPDX-License-Identifier: Apache-2.0
 *
 * groups.h -- lists and describes consumer groups, and measures their lag.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_GROUPS_H
#define CLI_CLIENT_GROUPS_H

#include "cli/client/coordinators.h"
#include "cli/client/partition_set.h"

struct group {
    struct wire_string name;
    int32_t coordinator;
    /* {group, state}.  groups_describe() adds protocol, coordinator, members and offsets. */
    json_t *document;
    bool has_had_members; /* set by groups_list() */
};

/* Begins as {0}. */
struct groups {
    struct group *items;
    size_t count;
    size_t capacity;
    bool are_share_groups; /* groups_list() adds these in place of consumer groups */
};

/* Adds a group whose coordinator is unknown.  The name must outlive the list. */
struct group *groups_add(struct groups *groups, struct wire_string name);
/* Adds the groups of all brokers, and sorts them by name.  Returns false after a message when some
 * may be missing. */
bool groups_list(struct admin_client *admin, struct groups *groups);
/* Does the same, but returns false with the admin client's error. */
bool groups_try_list(struct admin_client *admin, struct groups *groups);
/* Adds members: [{member, client, host, assigned}], and offsets: [{topic, partition, offset,
 * member, host}] for every committed or assigned partition.  Consumer and streams protocol add an
 * assignor, epochs and targets.  Returns false after a message. */
bool groups_describe(struct admin_client *admin, struct groups *groups);
/* Adds end, lag and uncommitted to the offsets, and the sums of the last two.  The records of a
 * partition without an offset count as uncommitted, and its lag is 0. */
void groups_add_lag(struct admin_client *admin, struct groups *groups);
void groups_free(struct groups *groups);

/* Returns the partition of a row of offsets, or NULL when its topic is gone. */
const struct admin_partition *groups_partition(const struct admin_client *admin, const json_t *row);
/* Adds the partitions of such rows to a set. */
void groups_add_partitions(struct admin_client *admin, const json_t *rows,
                           struct partition_set *partitions);
/* Does the same with all partitions of their topics. */
void groups_add_topics(struct admin_client *admin, const json_t *rows,
                       struct partition_set *partitions);
/* Returns the commits of a described group in the partitions, in the client's memory; -1: none. */
int64_t *groups_committed(struct admin_client *admin, const struct group *group,
                          const struct partition_set *partitions);

/* Does what coordinators_call() does, with the group as the context. */
bool groups_call(struct admin_client *admin, struct group *group, coordinators_request *request);

#endif

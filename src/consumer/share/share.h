/* SPDX-License-Identifier: Apache-2.0
 *
 * share.h -- the members of share groups (KIP-932), and the partitions for which they have state.
 *
 * Several members may read one partition, so nothing is revoked.  The leaders of the partitions
 * keep the state of the records.  A group remembers where it has such state.  It has the state made
 * before it assigns a partition, and has it deleted before the group goes.
 *
 * The groups live in the table of consumer.h and follow its rules for requests.
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_SHARE_SHARE_H
#define CONSUMER_SHARE_SHARE_H

#include "consumer/modern/modern.h"

/* A new group with a longer id is refused, because its partitions could not name it in a hold on
 * retention (share/hold.h). */
#define SHARE_GROUP_ID_BYTES_MAX 400

/* ---- The host ---- */

/* Initializes or deletes the state of a group in partitions of one topic.  The table owns a task.
 */
struct share_task {
    struct wire_string group_id;
    struct uuid topic_id;
    bool deletes;
    struct share_task_partition {
        int32_t index;
        bool is_added; /* after the group began to read the topic, so it begins at offset 0 */
        bool is_done;  /* set by the host; the table repeats the others */
    } * partitions;
    int32_t partition_count;
    void *host_state;
};
/* Ends a task, perhaps from inside start_task.  The group goes on at its next tick. */
void share_task_return(struct share_task *task);

/* Call this once after modern_set_host().  Without it, the table only keeps the records. */
void share_set_host(struct consumer_table *table, const struct share_host *host);

/* ---- Members ---- */

/* Reads only the ids, epoch, rack, topics and client of the heartbeat.  The caller has checked the
 * feature share.version, and the permissions on the group and on topics. */
void share_heartbeat(struct consumer_table *table, struct modern_heartbeat *heartbeat);
/* Does for a share group what modern_describe() does. */
enum wire_error share_describe(const struct consumer_table *table, struct wire_string group_id,
                               struct arena *arena, struct modern_group_view *view);
/* Returns false when no share group has this id. */
bool share_walk_members(const struct consumer_table *table, struct wire_string group_id,
                        void (*visit)(struct wire_string member_id, void *context), void *context);

/* ---- State ---- */

/* Call this after topics have changed.  A group without members then claims new partitions too. */
void share_follow_topics(struct consumer_table *table);

/* Lists the partitions of existing topics in which the group may have state; none for any other
 * group.  Returns UNKNOWN_SERVER_ERROR when the arena is exhausted. */
enum wire_error share_list_partitions(const struct consumer_table *table,
                                      struct wire_string group_id, struct arena *arena,
                                      struct modern_assignment *listed);

/* A change of the state of a group without members. */
struct share_change {
    struct wire_string group_id;
    /* The caller fills in topic and partition.  Each without an error gets topic_id and error. */
    struct consumer_offset *offsets;
    int32_t offset_count;
    void (*done)(struct share_change *change);
    enum wire_error error;
};
/* Stores that the group has state in these partitions, and makes the group if there is none.  The
 * caller then resets the state. */
void share_claim_partitions(struct consumer_table *table, struct share_change *change);
/* Deletes the group's state in these topics; ignores partition. */
void share_delete_topics(struct consumer_table *table, struct share_change *change);

#endif

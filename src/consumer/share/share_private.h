/* SPDX-License-Identifier: Apache-2.0
 *
 * share_private.h -- the internals of a share group, for the files of this module.
 *
 * A share group has the live layer of a modern group for members, subscriptions, epochs and
 * sessions.  Its members own no partitions in the sense of modern->owners.
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_SHARE_SHARE_PRIVATE_H
#define CONSUMER_SHARE_SHARE_PRIVATE_H

#include "consumer/modern/modern_private.h"
#include "consumer/share/share.h"

#define SHARE_OTHER_KIND "The group is not a share group."

/* Kafka's numbers, with which the keys of records begin. */
enum share_record_type {
    SHARE_RECORD_MEMBER = 10,
    SHARE_RECORD_EPOCH = 11,
    SHARE_RECORD_TARGET_EPOCH = 12,
    SHARE_RECORD_TARGET = 13,
    SHARE_RECORD_CURRENT = 14,
    SHARE_RECORD_TOPICS = 15,
};

enum share_readiness {
    SHARE_PARTITION_UNUSED,
    SHARE_PARTITION_CLAIMED, /* may have state */
    SHARE_PARTITION_READY,   /* has state, and may be assigned */
    /* Like CLAIMED, but begins at offset 0.  Not stored: it lies behind the stored partitions. */
    SHARE_PARTITION_ADDED,
};

/* A topic in which the group may have state.  A topic that members await has a stand-in id and no
 * partitions.  When it is created, it replaces this entry as it would replace a deleted topic. */
struct share_topic {
    struct consumer_group *group;
    struct uuid id;
    struct consumer_text name;
    uint8_t *partitions; /* enum share_readiness */
    int32_t partition_count;
    bool is_deleting;
    bool is_deletion_planned; /* the partitions that are not unused wait for the deletion */
    struct share_task task;   /* partitions NULL: there is none */
    bool is_task_away;
    int64_t retry_ms; /* earliest start of the next task */
};

struct share_group {
    struct map topics;         /* id -> struct share_topic */
    struct list waiters;       /* requests that wait until no topic is being deleted */
    int32_t claimed_epoch;     /* the group's epoch when its subscriptions were last claimed */
    uint64_t followed_version; /* of the metadata, when added partitions were last claimed */
    bool has_work;             /* some topic may need a task */
    bool has_unwritten_topics;
};

extern const struct group_kind share_kind;

/* ---- share_group.c ---- */

struct modern_group *share_group_new(struct consumer_group *group);
/* Finds a share group for a request, or makes it.  Returns NONE, or why there is none. */
enum wire_error share_group_open(struct consumer_table *table, struct wire_string group_id,
                                 bool may_make, struct consumer_group **group);

/* ---- share_topics.c ---- */

struct share_topic *share_topic_find(const struct consumer_group *group, const struct uuid *id);
/* Finds or adds the topic, and gives it this many partitions at least. */
struct share_topic *share_topic_make(struct consumer_group *group, const struct uuid *id,
                                     struct wire_string name, int32_t partition_count);
/* Cancels the task of a topic that is no longer in the group's table, and frees the topic. */
void share_topic_free(struct share_topic *topic);
/* Forgets the topics that have never existed, and to which no member subscribes any more. */
void share_forget_awaited(struct consumer_group *group);
/* Notes that the record of the topics has changed, and that tasks may be due. */
void share_note_topics(struct consumer_group *group);
/* Claims the partitions that known topics have gained, and topics that were made anew. */
void share_claim_added(struct consumer_group *group);
/* Takes the results of tasks, claims the subscribed partitions, and starts the tasks that are due.
 */
void share_advance_topics(struct consumer_group *group);

/* ---- share_offsets.c ---- */

/* Responds to the requests whose deletions are over or late.  The group may change its kind. */
void share_check_waiters(struct consumer_group *group);
void share_refuse_waiters(struct consumer_group *group, enum wire_error error);
/* Operations of kind.h. */
bool share_prepare_deletion(struct consumer_group *group, struct consumer_group_delete *deletion);
bool share_may_expire(struct consumer_group *group);

/* ---- share_target.c ---- */

/* Raises the epoch if need be, and computes the target assignment for it if that is due. */
void share_update_target(struct consumer_group *group);
/* Gives the member its target.  Returns true when its assigned partitions have changed. */
bool share_reconcile(struct modern_group *modern, struct modern_member *member,
                     bool has_new_subscription);

/* ---- share_records.c, share_restore.c ---- */

void share_write_changes(struct consumer_group *group, struct wire_batch_writer *batch);
/* Returns true when the log has committed the topics as they are now. */
bool share_topics_are_kept(const struct consumer_group *group);
bool share_group_restore(struct consumer_group *group);

#endif

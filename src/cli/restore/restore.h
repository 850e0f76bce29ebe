/* SPDX-License-Identifier: Apache-2.0
 *
 * restore.h -- the steps that bring a back-up into a cluster (docs/design/backup.md#restore).
 *
 * The topics are mirror topics until the last step, so an unfinished restore takes no writes and
 * runs no retention.  Each step may be repeated, and the tool keeps no state of its own.
 *
 * All functions return false after a message.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_RESTORE_RESTORE_H
#define CLI_RESTORE_RESTORE_H

#include "cli/client/backup_reader.h"
#include "cli/client/mirror_topics.h"
#include "cluster/cluster.h"
#include "cluster/internal_topic.h"

struct restored_topic {
    const struct cluster_topic *old;
    const char *name;
    /* The config mirror.source, by which a second run knows the topics of the first. */
    char source[sizeof "backup:" + BACKUP_NAME_SIZE + UUID_TEXT_LENGTH];
    bool exists;
};

/* The fate of a topic whose retention would delete restored records at once. */
enum restore_expiry { RESTORE_EXPIRY_STOPS, RESTORE_EXPIRY_KEEPS, RESTORE_EXPIRY_DELETES };

/* The options of the command. */
struct restore_wishes {
    const char *topic;
    const char *new_name;
    bool wants_groups;
    int64_t replication_factor;
    enum restore_expiry expiry;
    struct config_change *configs;
    int32_t config_count;
};

struct restore {
    const struct restore_wishes *wishes;
    struct admin_client *admin;
    struct io_store *store;
    const struct backup *backup;
    const struct backup_manifest_record *manifest; /* of the back-up, as is the next */
    const struct cluster_metadata *old;
    bool is_whole; /* the cluster, not one topic */
    struct restored_topic *topics;
    int32_t topic_count;
    struct map topics_by_old_name;
    bool is_promoting;    /* an earlier run has come as far as the promotion */
    int64_t commit_count; /* committed offsets of consumer groups */
    int64_t share_count;  /* share-partitions */
};

/* ---- restore_fill.c ---- */

/* Restores all kinds of state in the order of cluster/state_kind_table.h, and promotes nothing. */
bool restore_fill(struct restore *restore);

/* ---- restore_topics.c ---- */

/* Lists all topics of the back-up, or with a name only this one.  Checks that the cluster has none
 * of them, and for a whole restore no other, but for those of an earlier run.  Changes nothing. */
bool restore_choose_topics(struct restore *restore, const char *name, const char *new_name);
/* replication_factor 0: as it was.  changes: replace configs of each topic. */
bool restore_create_topics(struct restore *restore, int16_t replication_factor,
                           const struct config_change *changes, int32_t change_count);
/* Names each topic whose retention would delete restored records, and deals with it. */
bool restore_check_retention(struct restore *restore, enum restore_expiry expiry);
bool restore_promote(struct restore *restore);

/* Prints the client's error about the subject, unless the code is NONE. */
bool restore_is_done(const struct restore *restore, const char *subject, int16_t error);

/* ---- restore_metadata.c ---- */

/* Checks that the old cluster's ACLs cannot lock the user out.  Changes nothing. */
bool restore_check_user(struct restore *restore);
bool restore_acls(struct restore *restore);
bool restore_users(struct restore *restore);
bool restore_producer_ids(struct restore *restore);
bool restore_group_configs(struct restore *restore);
bool restore_topic_defaults(struct restore *restore);
bool restore_quotas(struct restore *restore);
bool restore_broker_configs(struct restore *restore);

/* ---- restore_records.c ---- */

/* Appends what the partitions lack. */
bool restore_records(struct restore *restore);
/* Calls visit for each batch of a partition up to the cut. */
bool restore_walk(struct restore *restore, const manifest_partition *partition,
                  void (*visit)(const struct wire_batch *batch, void *context), void *context);

/* ---- restore_replay.c ---- */

struct restore_entry {
    struct restore_entry *next; /* in an open transaction */
    int64_t offset;
    struct wire_bytes key;
    /* Null: a tombstone, which still beats an earlier, later committed value. */
    struct wire_bytes value;
    uint8_t bytes[];
};

/* Calls restore_values for each partition of an internal topic, if the back-up has it.  newest maps
 * each key to its newest committed entry. */
bool restore_replay(struct restore *restore, enum internal_topic_id id,
                    bool (*restore_values)(struct restore *restore, const struct map *newest));

/* ---- restore_schemas.c ---- */

/* Restores the schema registry with its ids.  Fails when the cluster has other schemas under them.
 */
bool restore_schemas(struct restore *restore);

/* ---- restore_groups.c ---- */

/* Both leave out the topics that are not restored. */
bool restore_commits(struct restore *restore);
bool restore_queues(struct restore *restore);

#endif

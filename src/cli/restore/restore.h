/* SPDX-License-Identifier: Apache-2.0
 *
 * restore.h -- the steps that bring a backup into a cluster
 * (docs/internals/design/backup.md#restore).
 *
 * The topics are mirror topics until the last step, so an unfinished restore takes no writes and
 * runs no retention.  Each step may be repeated, and the tool keeps no state of its own.
 * Quotas come late, because they would slow the tool down.
 *
 * Before it promotes several topics, the tool leaves a note in the config mirror.error.  A second
 * run that finds it only promotes, and so rewinds no group that has begun to read.
 *
 * All functions return false after a message.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_RESTORE_RESTORE_H
#define CLI_RESTORE_RESTORE_H

#include "cli/client/backup_reader.h"
#include "cli/client/mirror_topics.h"
#include "cli/client/topics.h"
#include "cluster/cluster.h"
#include "cluster/internal_topic.h"

struct restored_topic {
    const struct cluster_topic *old;
    const char *name;
    /* The config mirror.source, by which a second run knows the topics of the first. */
    char source[sizeof TOPIC_RESTORE_PREFIX + BACKUP_NAME_SIZE + UUID_TEXT_LENGTH];
    bool exists;
    bool is_tiered;                 /* by an earlier run */
    struct topic_settings settings; /* with which this run has created it */
};

/* The fate of a topic whose retention would delete restored records at once. */
enum restore_expiry { RESTORE_EXPIRY_STOPS, RESTORE_EXPIRY_KEEPS, RESTORE_EXPIRY_DELETES };

/* The options of the command. */
struct restore_wishes {
    const char *topic;
    const char *new_name;
    bool wants_groups;
    bool skips_acls;
    bool is_dry_run;
    int64_t replication_factor; /* 0: as it was */
    int64_t tier_bytes;         /* 0: no further topic is tiered */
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
    struct config_values target_defaults;
    bool target_has_archive;
    uint64_t announced_configs; /* a bit for each row */
    bool is_promoting;          /* an earlier run has come as far as the promotion */
    int64_t commit_count;       /* committed offsets of consumer groups */
    int64_t share_count;        /* share-partitions */
};

/* ---- restore_fill.c ---- */

/* Restores all kinds of state in the order of cluster/state_kind_table.h, and promotes nothing.
 * A dry run only lets the cluster validate them. */
bool restore_fill(struct restore *restore);

/* ---- restore_topics.c ---- */

/* Sets *name, which is NULL, to the back-up of an unfinished restore if this topic has one.  topic
 * NULL: any. */
bool restore_find_unfinished(struct admin_client *admin, const char *topic, const char **name);
/* Lists all topics of the back-up, or with a name only this one.  Checks that the cluster has none
 * of them, and for a whole restore no other, but for those of an earlier run.  Changes nothing. */
bool restore_choose_topics(struct restore *restore, const char *name, const char *new_name);
bool restore_create_topics(struct restore *restore);
bool restore_promote(struct restore *restore);

/* Loads the metadata until it has all topics, because a broker may hear of a new one late. */
bool restore_await_topics(struct restore *restore);
/* Returns NULL, without a message, for a topic that does not exist yet. */
const struct admin_topic *restore_find(const struct restore *restore,
                                       const struct restored_topic *topic);
/* Returns the configs of the restored topics that exist, or NULL after a message. */
const struct config_values *restore_read_configs(struct restore *restore);
/* Prints the client's error about the subject, unless the code is NONE. */
bool restore_is_done(const struct restore *restore, const char *subject, int16_t error);

/* ---- restore_configs.c ---- */

/* Returns the configs that --config and --tier give to the topic. */
struct topic_settings restore_wished_configs(const struct restore *restore,
                                             const struct restored_topic *topic);
/* Learns the target's defaults by validating a topic that does not exist. */
bool restore_read_defaults(struct restore *restore, const char *new_name);
/* Needs these defaults.  The configs have room for one more. */
struct topic_settings restore_settings(struct restore *restore, const struct restored_topic *topic);
/* For a manifest without defaults: takes out of each cleanup.policy what its source seems to have
 * lacked. */
bool restore_narrow_policies(struct restore *restore);

/* ---- restore_retention.c ---- */

/* Names each topic whose retention would delete restored records, and deals with it. */
bool restore_check_retention(struct restore *restore, enum restore_expiry expiry);

/* ---- restore_metadata.c ---- */

/* Checks that the cluster takes the ACLs, and that they cannot lock the user out.  Changes nothing.
 */
bool restore_check_user(struct restore *restore);
bool restore_acls(struct restore *restore);
bool restore_users(struct restore *restore);
bool restore_producer_ids(struct restore *restore);
bool restore_group_configs(struct restore *restore);
bool restore_topic_defaults(struct restore *restore);
bool restore_quotas(struct restore *restore);
bool restore_broker_configs(struct restore *restore);
/* Only validates in a dry run.  Returns false after a message about the subject. */
bool restore_change_configs(struct restore *restore, const char *subject, enum config_resource type,
                            struct wire_string name, const struct config_change *changes,
                            int32_t count);

/* ---- restore_records.c ---- */

/* Appends what the partitions lack. */
bool restore_records(struct restore *restore);

/* ---- restore_batches.c ---- */

/* Returns NULL when the back-up lacks the partition. */
const manifest_partition *restore_old_partition(const struct restore *restore,
                                                const struct cluster_topic *old, uint32_t index);
int64_t restore_partition_bytes(const manifest_partition *partition);

/* The batches of an object that a partition still needs.  Objects may overlap, and may reach
 * beyond both ends of the partition. */
struct restore_batches {
    const uint8_t *data;
    const uint8_t *end;
    int64_t end_offset; /* of the partition */
};

/* Both skip the batches that end before the offset. */
bool restore_open_batches(const struct backup_download *download, int64_t offset,
                          struct restore_batches *batches);
void restore_skip_batches(struct restore_batches *batches, int64_t offset);
/* Returns false, without a message, after the last batch. */
bool restore_take_batch(struct restore_batches *batches, struct wire_batch *batch);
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

/* SPDX-License-Identifier: Apache-2.0
 *
 * group_config.h -- the configs of single groups (Kafka's resource type GROUP).
 *
 * A group need not exist to have configs, and they outlast it.  A new config is a key here and a
 * row in group_config_table.c.
 *
 * Locality: the shard that owns the copy of the metadata.
 */
#ifndef CLUSTER_GROUP_CONFIG_H
#define CLUSTER_GROUP_CONFIG_H

#include "cluster/cluster.h"

enum group_config_key {
    /* Numbers and booleans. */
    GROUP_CONFIG_ASSIGNMENT_INTERVAL,
    GROUP_CONFIG_HEARTBEAT_INTERVAL,
    GROUP_CONFIG_SESSION_TIMEOUT,
    GROUP_CONFIG_SHARE_ASSIGNMENT_INTERVAL,
    GROUP_CONFIG_SHARE_HEARTBEAT_INTERVAL,
    GROUP_CONFIG_SHARE_SESSION_TIMEOUT,
    GROUP_CONFIG_SHARE_LOCK_DURATION,
    GROUP_CONFIG_SHARE_DELIVERY_LIMIT,
    GROUP_CONFIG_SHARE_LOCKS_MAX,
    GROUP_CONFIG_SHARE_RENEW,
    GROUP_CONFIG_SHARE_BACKOFF,
    GROUP_CONFIG_SHARE_BACKOFF_MAX,
    GROUP_CONFIG_SHARE_GRACE,
    GROUP_CONFIG_DEAD_LETTER_COPY,
    GROUP_CONFIG_STREAMS_ASSIGNMENT_INTERVAL,
    GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL,
    GROUP_CONFIG_STREAMS_SESSION_TIMEOUT,
    GROUP_CONFIG_STREAMS_INITIAL_DELAY,
    GROUP_CONFIG_STREAMS_STANDBYS,
    /* Texts. */
    GROUP_CONFIG_DEAD_LETTER_TOPIC,
    GROUP_CONFIG_SHARE_OFFSET_RESET,
    GROUP_CONFIG_SHARE_ISOLATION,
    GROUP_CONFIG_SHARE_ORDERING,
    GROUP_CONFIG_SHARE_GIVE_UP,
    GROUP_CONFIG_DEAD_LETTER_AUTHOR,
    GROUP_CONFIG_KEYS,
};

enum {
    GROUP_CONFIG_FIRST_TEXT = GROUP_CONFIG_DEAD_LETTER_TOPIC,
    GROUP_CONFIG_GROUPS_MAX = 30000,
    GROUP_CONFIG_ID_BYTES_MAX = 1024,
    GROUP_CONFIG_TEXT_BYTES_MAX = 1100, /* for the longest principal with its address */
};

/* The row's broker_name is the config that gives the default, if there is one. */
extern const struct topic_config_row group_config_rows[GROUP_CONFIG_KEYS];

struct group_config {
    struct wire_string group_id;
    bool is_set[GROUP_CONFIG_KEYS];
    int32_t numbers[GROUP_CONFIG_FIRST_TEXT];
    struct wire_string texts[GROUP_CONFIG_KEYS - GROUP_CONFIG_FIRST_TEXT];
};

/* The defaults and bounds of the numbers in force on a broker (broker/config/group_bounds.h). */
struct group_config_bounds {
    struct group_config_bound {
        int32_t fallback;
        int32_t min;
        int32_t max;
    } of[GROUP_CONFIG_FIRST_TEXT];
};

/* Returns GROUP_CONFIG_KEYS when no config has this name. */
enum group_config_key group_config_key_of(struct wire_string name);
/* Returns the level of flotilla.version from which the config may be stored. */
int16_t group_config_level(enum group_config_key key);
/* Returns the default and the bounds that the row of a number names. */
struct group_config_bound group_config_row_bound(enum group_config_key key);
/* Returns NULL, or why a trimmed text is no value of the config. */
const char *group_config_text_error(enum group_config_key key, struct wire_string text);

/* Returns the number in force; a boolean is 0 or 1.  Bounds may have changed since the number was
 * set, and still hold. */
int32_t group_config_number(const struct group_config *config, enum group_config_key key,
                            const struct group_config_bounds *bounds);
/* Returns the text in force, which lives until the metadata changes. */
struct wire_string group_config_text(const struct group_config *config, enum group_config_key key);

enum group_offset_reset {
    GROUP_OFFSET_RESET_LATEST,
    GROUP_OFFSET_RESET_EARLIEST,
    GROUP_OFFSET_RESET_BY_DURATION,
    GROUP_OFFSET_RESET_BY_TIMESTAMP, /* needs CLUSTER_LEVEL_SAFE_DEFAULTS */
};
#define GROUP_OFFSET_RESET_TIMESTAMP_PREFIX "by_timestamp:"
/* Returns where a share group begins in a new partition.  Sets *time_ms to the duration or the
 * timestamp, if the config has one. */
enum group_offset_reset group_config_offset_reset(const struct group_config *config,
                                                  int64_t *time_ms);
bool group_config_reads_committed(const struct group_config *config);
bool group_config_orders_keys(const struct group_config *config);
bool group_config_drops_given_up(const struct group_config *config);

/* Never returns NULL: a group without configs has all values unset. */
const struct group_config *cluster_group_config(const struct cluster_metadata *metadata,
                                                struct wire_string group_id);
/* Walks the groups with configs by id.  NULL stands before the first and after the last. */
const struct group_config *cluster_group_config_next(const struct cluster_metadata *metadata,
                                                     const struct group_config *config);
size_t cluster_group_config_count(const struct cluster_metadata *metadata);
/* Returns a time that no share.auto.offset.reset=by_timestamp exceeds; 0: no group has had one. */
int64_t cluster_latest_queue_start_ms(const struct cluster_metadata *metadata);

struct group_config_request {
    struct wire_string group_id;
    const struct cluster_config_alteration *alterations;
    size_t alteration_count;
    bool replaces; /* configs that no alteration names are removed */
    const struct group_config_bounds *bounds;
    int64_t wall_ms; /* at which a share group begins that this request configures first */
    struct wire_string client; /* as the author of dead letters; empty while authorization is off */
    bool may_write_letters;    /* the client, to the group's present dead-letter topic */
    bool may_name_author;      /* the client administers the cluster, like a restore or a mirror */
};

void cluster_plan_alter_group_config(const struct cluster_metadata *metadata,
                                     const struct group_config_request *request,
                                     struct wire_writer *record, struct cluster_problem *problem);

#endif

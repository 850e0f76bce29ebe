/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_rules.h -- the meaning of a topic's configs: its features, its limits, and the checks that
 * bind each writer.
 *
 * Any configs resolve to rules under which a partition can run.  Where two features exclude each
 * other, one yields, and the rules note a conflict.  A request that causes a conflict is refused
 * (plan_topic_rules.c), but a changed default can still cause one.
 *
 * Locality: plain data.
 */
#ifndef CLUSTER_TOPIC_RULES_H
#define CLUSTER_TOPIC_RULES_H

#include "cluster/topic_config.h"

/* Begins the mirror.source of a topic that is being restored; the name of the back-up follows. */
#define TOPIC_RESTORE_PREFIX "backup:"

/* A feature yields only to earlier ones. */
enum topic_feature {
    TOPIC_FEATURE_INTERNAL,
    TOPIC_FEATURE_DELAY,
    TOPIC_FEATURE_COMPACTION,
    TOPIC_FEATURE_TIER,
    TOPIC_FEATURE_MIRROR,
    TOPIC_FEATURE_VALIDATION,
    TOPIC_FEATURES
};

/* An age and a size; negative: no limit. */
struct topic_limits {
    int64_t ms;
    int64_t bytes;
};

struct topic_rules {
    uint32_t conflicts; /* a set; see topic_conflict_text() */

    /* The features in force: */
    bool delays;
    bool is_delay_paused; /* due records stay in the delay topic */
    bool compacts;
    bool tiers;
    bool is_mirror;
    bool is_restoring; /* a mirror of a back-up */
    bool validates_keys;
    bool validates_values;

    /* Appends: */
    bool needs_keys; /* also where a default asks for compaction, and tiering prevents it */
    bool log_append_time;
    int compression; /* enum wire_compression; -1: as the producer chose */
    int compression_level;
    uint32_t insync_replicas_min;
    int64_t message_bytes_max;
    size_t record_bytes_max; /* of a record in a compressed batch, decompressed */
    int64_t timestamp_before_max_ms;
    int64_t timestamp_after_max_ms;
    int64_t delay_ms;

    /* The log: */
    bool expires; /* the cleanup.policy in force has "delete" */
    struct topic_limits segment;
    int64_t index_interval_bytes;
    bool deletes_old;              /* whole segments may go; false where only compaction deletes */
    struct topic_limits retention; /* of both tiers together */
    struct {
        int64_t min_lag_ms;
        int64_t max_lag_ms;
        int64_t delete_retention_ms;
        double dirty_ratio_min;
    } compaction;
    struct {
        bool is_enabled; /* remote.storage.enable, even where it is not in force */
        bool copies;     /* not remote.log.copy.disable */
        struct topic_limits local;
        struct topic_limits lag; /* the segments that these limits would drop are due for upload */
    } tier;
};

/* All that rules depend on. */
struct topic_facts {
    const struct topic_config *own;
    const struct topic_config *defaults; /* the broker's, from all sources */
    bool is_internal;
    bool has_archive;
};

struct topic_rules topic_rules_resolve(const struct topic_facts *facts);
/* Returns the value that replaces the brokers' default in a topic with these configs, or NULL.  A
 * dead letter is the last copy of its job, so a dead-letter topic has no default retention. */
const char *topic_rules_own_default(const struct topic_config *own,
                                    const struct topic_config_row *row);

/* Returns a value of cleanup.policy. */
const char *topic_policy_text(bool compacts, bool expires);

/* The configs that decide which records a topic loses by itself. */
struct topic_cleanup {
    struct topic_limits retention;
    bool compacts; /* cleanup.policy has "compact" */
    bool expires;  /* cleanup.policy has "delete" */
    int64_t min_compaction_lag_ms;
    int64_t delete_retention_ms;
};

struct topic_cleanup topic_cleanup_of(const struct topic_config *config);
/* Returns the cleanup that removes a record only if both of these do. */
struct topic_cleanup topic_cleanup_common(struct topic_cleanup one, struct topic_cleanup other);
/* Sets the configs whose values differ from the cleanup.  Returns false when there was none. */
bool topic_cleanup_store(struct topic_cleanup cleanup, struct topic_config *config);

/* Describes the first conflict of a set.  Returns NULL when the set is empty. */
const char *topic_conflict_text(uint32_t conflicts);
/* Returns the conflicts of a set in which a feature yields. */
uint32_t topic_conflict_exclusions(uint32_t conflicts);
bool topic_feature_yields(enum topic_feature feature, enum topic_feature to);

/* ---- Checks of a batch ---- */

enum topic_writer {
    TOPIC_WRITER_PRODUCER,
    TOPIC_WRITER_DEAD_LETTERS,
    TOPIC_WRITER_DELAY,  /* forwards due records to the topic */
    TOPIC_WRITER_MIRROR, /* or a restore */
    TOPIC_WRITERS
};

enum topic_check {
    TOPIC_CHECK_SIZE,
    TOPIC_CHECK_TIMESTAMPS,
    TOPIC_CHECK_KEYS,
    TOPIC_CHECK_SCHEMAS,
    TOPIC_CHECK_DELAY,
    TOPIC_CHECK_REPLICAS,
    TOPIC_CHECKS
};

bool topic_check_binds(enum topic_check check, enum topic_writer writer);

#endif

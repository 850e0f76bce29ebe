/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_rules.c -- see topic_rules.h.  docs/reference/TOPIC_RULES.md is printed from these tables.
 */
#include "cluster/topic_rules.h"

#include "base/text.h"
#include "wire/batch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BIT(number) (1u << (number))
#define AS_TOTAL_RETENTION (-2)
#define RESTORED_SEGMENT_BYTES_MAX (32 << 20)

/* ---- The tables ---- */

/* In the order of the features that yield. */
static const struct {
    enum topic_feature feature;
    enum topic_feature yields_to;
    const char *text;
} exclusions[] = {
    {TOPIC_FEATURE_DELAY, TOPIC_FEATURE_INTERNAL, "an internal topic cannot have a delay.target"},
    {TOPIC_FEATURE_COMPACTION, TOPIC_FEATURE_DELAY,
     "a topic with a delay.target cannot be compacted: waiting records would be lost"},
    {TOPIC_FEATURE_TIER, TOPIC_FEATURE_INTERNAL,
     "an internal topic cannot have remote.storage.enable"},
    {TOPIC_FEATURE_TIER, TOPIC_FEATURE_DELAY,
     "a topic with a delay.target cannot have remote.storage.enable"},
    {TOPIC_FEATURE_TIER, TOPIC_FEATURE_COMPACTION,
     "a topic with remote.storage.enable cannot be compacted"},
    {TOPIC_FEATURE_MIRROR, TOPIC_FEATURE_INTERNAL, "an internal topic cannot have a mirror.source"},
    {TOPIC_FEATURE_VALIDATION, TOPIC_FEATURE_INTERNAL,
     "an internal topic cannot have schema validation"},
};

#define EXCLUSIONS (sizeof exclusions / sizeof exclusions[0])

/* In a set of conflicts, these follow the exclusions. */
enum contradiction {
    COMPACTION_LAGS,
    LOCAL_AGE,
    LOCAL_SIZE,
    UNCOPIED_AGE,
    UNCOPIED_SIZE,
    COPY_LAG_AGE,
    COPY_LAG_SIZE,
    CONTRADICTIONS
};

static const char *const contradictions[CONTRADICTIONS] = {
    [COMPACTION_LAGS] = "min.compaction.lag.ms is more than max.compaction.lag.ms",
    [LOCAL_AGE] = "local.retention.ms must not be more than retention.ms",
    [LOCAL_SIZE] = "local.retention.bytes must not be more than retention.bytes",
    [UNCOPIED_AGE] = "remote.log.copy.disable needs local.retention.ms at -2 or at retention.ms",
    [UNCOPIED_SIZE] =
        "remote.log.copy.disable needs local.retention.bytes at -2 or at retention.bytes",
    [COPY_LAG_AGE] = "remote.copy.lag.ms must not be more than local.retention.ms",
    [COPY_LAG_SIZE] = "remote.copy.lag.bytes must not be more than local.retention.bytes",
};

_Static_assert(EXCLUSIONS + CONTRADICTIONS < 32, "a word holds a set of conflicts");

/* Queues, delay topics and mirrors bring records that are acknowledged, and that nobody could
 * correct. So a delay topic checks its own writers for all its targets (cluster_delay_limits()). */
static const uint32_t bound_writers[TOPIC_CHECKS] = {
    [TOPIC_CHECK_SIZE] = BIT(TOPIC_WRITER_PRODUCER),
    [TOPIC_CHECK_TIMESTAMPS] = BIT(TOPIC_WRITER_PRODUCER) | BIT(TOPIC_WRITER_DEAD_LETTERS),
    [TOPIC_CHECK_KEYS] = BIT(TOPIC_WRITER_PRODUCER) | BIT(TOPIC_WRITER_DEAD_LETTERS),
    [TOPIC_CHECK_SCHEMAS] = BIT(TOPIC_WRITER_PRODUCER),
    [TOPIC_CHECK_DELAY] = BIT(TOPIC_WRITER_PRODUCER),
    [TOPIC_CHECK_REPLICAS] = BIT(TOPIC_WRITERS) - 1,
};

bool topic_check_binds(enum topic_check check, enum topic_writer writer)
{
    return (bound_writers[check] & BIT(writer)) != 0;
}

bool topic_feature_yields(enum topic_feature feature, enum topic_feature to)
{
    for (size_t i = 0; i < EXCLUSIONS; i++) {
        if (exclusions[i].feature == feature && exclusions[i].yields_to == to) {
            return true;
        }
    }
    return false;
}

const char *topic_conflict_text(uint32_t conflicts)
{
    for (size_t i = 0; i < EXCLUSIONS + CONTRADICTIONS; i++) {
        if ((conflicts & BIT(i)) != 0) {
            return i < EXCLUSIONS ? exclusions[i].text : contradictions[i - EXCLUSIONS];
        }
    }
    return NULL;
}

uint32_t topic_conflict_exclusions(uint32_t conflicts)
{
    return conflicts & (BIT(EXCLUSIONS) - 1);
}

/* ---- Features ---- */

const char *topic_policy_text(bool compacts, bool expires)
{
    static const char *const policies[2][2] = {{"", "delete"}, {"compact", "compact,delete"}};
    return policies[compacts][expires];
}

/* The list has no other words than compact and delete. */
static bool policy_has(const struct topic_config *config, const char *word)
{
    return strstr(topic_config_text(config, "cleanup.policy"), word) != NULL;
}

/* Only compaction and tiering can come from a default, which yields without a conflict. */
static void set_features(struct topic_rules *rules, const struct topic_facts *facts,
                         const struct topic_config *config)
{
    const struct topic_config *own = facts->own;
    bool of_keys = topic_config_boolean(own, "confluent.key.schema.validation");
    bool of_values = topic_config_boolean(own, "confluent.value.schema.validation");
    const bool asks[TOPIC_FEATURES] = {
        [TOPIC_FEATURE_INTERNAL] = facts->is_internal,
        [TOPIC_FEATURE_DELAY] = *topic_config_text(own, "delay.target") != '\0',
        [TOPIC_FEATURE_COMPACTION] = policy_has(own, "compact"),
        [TOPIC_FEATURE_TIER] =
            facts->has_archive && topic_config_boolean(own, "remote.storage.enable"),
        [TOPIC_FEATURE_MIRROR] = topic_config_override(own, "mirror.source") != NULL,
        [TOPIC_FEATURE_VALIDATION] = of_keys || of_values,
    };
    bool has[TOPIC_FEATURES];
    memcpy(has, asks, sizeof has);
    has[TOPIC_FEATURE_COMPACTION] = policy_has(config, "compact");
    has[TOPIC_FEATURE_TIER] = facts->has_archive && rules->tier.is_enabled;
    for (size_t i = 0; i < EXCLUSIONS; i++) {
        if (has[exclusions[i].yields_to]) {
            has[exclusions[i].feature] = false;
            rules->conflicts |= asks[exclusions[i].feature] ? BIT(i) : 0;
        }
    }
    rules->delays = has[TOPIC_FEATURE_DELAY];
    rules->needs_keys = has[TOPIC_FEATURE_COMPACTION];
    /* A default must not compact a tiered topic, nor its restored copy that has no objects yet. */
    rules->compacts = has[TOPIC_FEATURE_COMPACTION] &&
                      (asks[TOPIC_FEATURE_COMPACTION] || !asks[TOPIC_FEATURE_TIER]);
    rules->tiers = has[TOPIC_FEATURE_TIER];
    rules->is_mirror = has[TOPIC_FEATURE_MIRROR];
    rules->is_restoring =
        rules->is_mirror &&
        text_begins_with(topic_config_text(own, "mirror.source"), TOPIC_RESTORE_PREFIX);
    rules->validates_keys = has[TOPIC_FEATURE_VALIDATION] && of_keys;
    rules->validates_values = has[TOPIC_FEATURE_VALIDATION] && of_values;
}

/* ---- Limits ---- */

static struct topic_limits limits_of(const struct topic_config *config, const char *age_name,
                                     const char *size_name)
{
    return (struct topic_limits){topic_config_number(config, age_name),
                                 topic_config_number(config, size_name)};
}

struct topic_cleanup topic_cleanup_of(const struct topic_config *config)
{
    return (struct topic_cleanup){limits_of(config, "retention.ms", "retention.bytes"),
                                  policy_has(config, "compact"), policy_has(config, "delete"),
                                  topic_config_number(config, "min.compaction.lag.ms"),
                                  topic_config_number(config, "delete.retention.ms")};
}

static int64_t wider_limit(int64_t one, int64_t other)
{
    return one < 0 || (other >= 0 && one > other) ? one : other;
}

struct topic_cleanup topic_cleanup_common(struct topic_cleanup one, struct topic_cleanup other)
{
    return (struct topic_cleanup){
        {wider_limit(one.retention.ms, other.retention.ms),
         wider_limit(one.retention.bytes, other.retention.bytes)},
        one.compacts && other.compacts,
        one.expires && other.expires,
        wider_limit(one.min_compaction_lag_ms, other.min_compaction_lag_ms),
        wider_limit(one.delete_retention_ms, other.delete_retention_ms)};
}

static void set_text(struct topic_config *config, const char *name, const char *text)
{
    topic_config_set(config, topic_config_find(name, strlen(name)), text, strlen(text));
}

static bool store_limit(struct topic_config *config, const char *name, int64_t limit)
{
    char text[sizeof "-9223372036854775808"];
    if (topic_config_number(config, name) == limit) {
        return false;
    }
    snprintf(text, sizeof text, "%" PRId64, limit);
    set_text(config, name, text);
    return true;
}

bool topic_cleanup_store(struct topic_cleanup cleanup, struct topic_config *config)
{
    const struct topic_cleanup before = topic_cleanup_of(config);
    bool has_changed = before.compacts != cleanup.compacts || before.expires != cleanup.expires;
    if (has_changed) {
        set_text(config, "cleanup.policy", topic_policy_text(cleanup.compacts, cleanup.expires));
    }
    has_changed |= store_limit(config, "retention.ms", cleanup.retention.ms);
    has_changed |= store_limit(config, "retention.bytes", cleanup.retention.bytes);
    has_changed |= store_limit(config, "min.compaction.lag.ms", cleanup.min_compaction_lag_ms);
    has_changed |= store_limit(config, "delete.retention.ms", cleanup.delete_retention_ms);
    return has_changed;
}

static struct topic_limits local_limits_of(const struct topic_config *config,
                                           struct topic_limits total)
{
    struct topic_limits local = limits_of(config, "local.retention.ms", "local.retention.bytes");
    return (struct topic_limits){local.ms == AS_TOTAL_RETENTION ? total.ms : local.ms,
                                 local.bytes == AS_TOTAL_RETENTION ? total.bytes : local.bytes};
}

static void set_log_limits(struct topic_rules *rules, const struct topic_config *config)
{
    const struct topic_limits none = {-1, -1};
    /* In a delay topic, retention takes the place of compaction. */
    bool expires = policy_has(config, "delete") || (policy_has(config, "compact") && rules->delays);
    rules->expires = expires;
    /* An empty policy leaves the deletion to DeleteRecords. */
    rules->deletes_old = expires || !rules->needs_keys;
    rules->retention = expires ? limits_of(config, "retention.ms", "retention.bytes") : none;
    /* The total retention of a mirror topic rests until the promotion. */
    rules->tier.local = local_limits_of(config, rules->is_mirror ? none : rules->retention);
    rules->tier.lag = limits_of(config, "remote.copy.lag.ms", "remote.copy.lag.bytes");
    if (rules->tier.lag.ms == 0) {
        rules->tier.lag = (struct topic_limits){-1, 0}; /* all segments but the active one */
    }
    rules->segment = limits_of(config, "segment.ms", "segment.bytes");
    if (rules->compacts && rules->compaction.max_lag_ms < rules->segment.ms) {
        rules->segment.ms = rules->compaction.max_lag_ms; /* it reaches closed segments only */
    }
}

static bool exceeds(int64_t limit, int64_t bound)
{
    return bound >= 0 && (limit < 0 || limit > bound);
}

static void note_contradictions(struct topic_rules *rules, const struct topic_config *own,
                                const struct topic_config *config)
{
    bool tiers = rules->tiers && topic_config_boolean(own, "remote.storage.enable");
    struct topic_limits total = limits_of(config, "retention.ms", "retention.bytes");
    struct topic_limits local = local_limits_of(config, total);
    struct topic_limits lag = limits_of(config, "remote.copy.lag.ms", "remote.copy.lag.bytes");
    const bool has[CONTRADICTIONS] = {
        [COMPACTION_LAGS] = topic_config_number(own, "min.compaction.lag.ms") >
                            topic_config_number(own, "max.compaction.lag.ms"),
        [LOCAL_AGE] = tiers && exceeds(local.ms, total.ms),
        [LOCAL_SIZE] = tiers && exceeds(local.bytes, total.bytes),
        [UNCOPIED_AGE] = tiers && !rules->tier.copies && local.ms != total.ms,
        [UNCOPIED_SIZE] = tiers && !rules->tier.copies && local.bytes != total.bytes,
        [COPY_LAG_AGE] = tiers && lag.ms >= 0 && exceeds(lag.ms, local.ms),
        [COPY_LAG_SIZE] = tiers && lag.bytes >= 0 && exceeds(lag.bytes, local.bytes),
    };
    for (size_t i = 0; i < CONTRADICTIONS; i++) {
        rules->conflicts |= has[i] ? BIT(EXCLUSIONS + i) : 0;
    }
}

/* A restore writes years of records in hours, so no segment closes for its age.  It also has to
 * fill the archive of a topic whose uploads have ended. */
static void tier_while_restoring(struct topic_rules *rules)
{
    if (rules->segment.bytes > RESTORED_SEGMENT_BYTES_MAX) {
        rules->segment.bytes = RESTORED_SEGMENT_BYTES_MAX;
    }
    if (!rules->tier.copies) {
        rules->tier.copies = true;
        rules->tier.local.bytes = 0;
    }
}

/* ---- All rules ---- */

static void set_compression(struct topic_rules *rules, const struct topic_config *config)
{
    static const struct {
        const char *type;
        int compression;
        const char *level_name;
    } rows[] = {
        {"uncompressed", WIRE_COMPRESSION_NONE, NULL},
        {"gzip", WIRE_COMPRESSION_GZIP, "compression.gzip.level"},
        {"snappy", WIRE_COMPRESSION_SNAPPY, NULL},
        {"lz4", WIRE_COMPRESSION_LZ4, "compression.lz4.level"},
        {"zstd", WIRE_COMPRESSION_ZSTD, "compression.zstd.level"},
    };
    const char *type = topic_config_text(config, "compression.type");
    rules->compression = -1;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (strcmp(type, rows[i].type) == 0) {
            rules->compression = rows[i].compression;
            rules->compression_level = rows[i].level_name != NULL
                                           ? (int)topic_config_number(config, rows[i].level_name)
                                           : 0;
        }
    }
}

/* Returns the rules that follow from one config each. */
static struct topic_rules plain_rules_of(const struct topic_config *config)
{
    return (struct topic_rules){
        .insync_replicas_min = (uint32_t)topic_config_number(config, "min.insync.replicas"),
        .message_bytes_max = topic_config_number(config, "max.message.bytes"),
        .record_bytes_max = (size_t)topic_config_number(config, "max.decompressed.message.bytes"),
        .timestamp_before_max_ms = topic_config_number(config, "message.timestamp.before.max.ms"),
        .timestamp_after_max_ms = topic_config_number(config, "message.timestamp.after.max.ms"),
        .delay_ms = topic_config_number(config, "delay.ms"),
        .is_delay_paused = topic_config_boolean(config, "delay.paused"),
        .index_interval_bytes = topic_config_number(config, "index.interval.bytes"),
        .compaction = {.min_lag_ms = topic_config_number(config, "min.compaction.lag.ms"),
                       .max_lag_ms = topic_config_number(config, "max.compaction.lag.ms"),
                       .delete_retention_ms = topic_config_number(config, "delete.retention.ms"),
                       .dirty_ratio_min =
                           strtod(topic_config_text(config, "min.cleanable.dirty.ratio"), NULL)},
        .tier = {.is_enabled = topic_config_boolean(config, "remote.storage.enable"),
                 .copies = !topic_config_boolean(config, "remote.log.copy.disable")},
    };
}

const char *topic_rules_own_default(const struct topic_config *own,
                                    const struct topic_config_row *row)
{
    bool is_limit =
        strcmp(row->name, "retention.ms") == 0 || strcmp(row->name, "retention.bytes") == 0;
    return is_limit && topic_config_boolean(own, "errors.deadletterqueue.group.enable") &&
                   *topic_config_text(own, "delay.target") == '\0'
               ? "-1"
               : NULL;
}

struct topic_rules topic_rules_resolve(const struct topic_facts *facts)
{
    struct topic_config config;
    topic_config_copy(&config, facts->defaults);
    for (size_t i = 0; i < topic_config_row_count(); i++) {
        const char *text = topic_rules_own_default(facts->own, topic_config_row(i));
        if (text != NULL) {
            topic_config_set(&config, topic_config_row(i), text, strlen(text));
        }
    }
    topic_config_add(&config, facts->own);
    struct topic_rules rules = plain_rules_of(&config);
    set_features(&rules, facts, &config);
    set_log_limits(&rules, &config);
    set_compression(&rules, &config);
    rules.log_append_time =
        rules.delays ||
        strcmp(topic_config_text(&config, "message.timestamp.type"), "LogAppendTime") == 0;
    note_contradictions(&rules, facts->own, &config);
    if (rules.is_restoring && rules.tiers) {
        tier_while_restoring(&rules);
    }
    topic_config_clear(&config);
    return rules;
}

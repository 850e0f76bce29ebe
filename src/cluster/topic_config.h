/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_config.h -- the topic configs: one table of name, type, default, range and text, from which
 * parser, DescribeConfigs and docs derive.
 *
 * Each row says whether the config has an effect, or is accepted for compatibility only.
 *
 * Locality: plain data.
 */
#ifndef CLUSTER_TOPIC_CONFIG_H
#define CLUSTER_TOPIC_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TOPIC_CONFIG_VALUE_BYTES_MAX 32767

/* name=value as a client sent it; borrowed, not terminated.  value_length -1: null. */
struct topic_config_entry {
    const char *name;
    int32_t name_length;
    const char *value;
    int32_t value_length;
};

enum topic_config_type {
    TOPIC_CONFIG_BOOLEAN,
    TOPIC_CONFIG_INT,
    TOPIC_CONFIG_LONG,
    TOPIC_CONFIG_DOUBLE,
    TOPIC_CONFIG_STRING,
    TOPIC_CONFIG_LIST,
};

struct topic_config_row {
    const char *name; /* "retention.ms" */
    const char
        *broker_name; /* the broker config that is its synonym: "log.retention.ms"; "" none */
    enum topic_config_type type;
    const char *default_text;
    int64_t min; /* INT, LONG, DOUBLE */
    int64_t max;
    const char *allowed; /* STRING, LIST: "delete,compact"; "" anything */
    bool honoured;       /* false: checked, stored and reported, without an effect */
    const char *text;    /* one sentence */
};

#define TOPIC_CONFIG_ROWS_MAX 64 /* a set of configs fits a 64-bit word */

size_t topic_config_row_count(void);
const struct topic_config_row *topic_config_row(size_t position);
/* Returns NULL when there is no such config. */
const struct topic_config_row *topic_config_find(const char *name, size_t length);

/* The properties that the configs of one feature share. */
struct topic_config_traits {
    int16_t level;     /* of flotilla.version, from which on a topic may have the config */
    bool is_extension; /* Apache Kafka lacks it */
    bool is_local;     /* depends on the cluster, so a mirror does not copy it */
    bool needs_name;   /* a restore under another name leaves it out */
    bool marks_copy;   /* is the state of a mirror or a restore, which no restore brings back */
};

struct topic_config_traits topic_config_traits_of(const struct topic_config_row *row);

/* The overrides of one topic, or of brokers (dynamic_config.h).  All values have passed
 * topic_config_check(). */
struct topic_config {
    size_t count;
    struct topic_config_override {
        const struct topic_config_row *row;
        char *value;
    } * overrides; /* ascending by the name of the row */
};

/* Checks a value for the row.  Returns NULL when it is valid, else the reason, written into
 * message. */
const char *topic_config_check(const struct topic_config_row *row, const char *value, size_t length,
                               char *message, size_t message_size);

/* Returns the value as it is stored, in new memory: without blanks around it or around the elements
 * of a list, as Kafka reads values. */
char *topic_config_trimmed(const struct topic_config_row *row, const char *value, size_t length);

/* ---- One topic's overrides; all zero bytes is a config without any ---- */

/* Sets an override to a trimmed copy of value, which has passed topic_config_check(). */
void topic_config_set(struct topic_config *config, const struct topic_config_row *row,
                      const char *value, size_t length);
/* Removes an override; does nothing when there is none. */
void topic_config_unset(struct topic_config *config, const struct topic_config_row *row);
/* Copies the overrides of from into to, where they replace existing ones. */
void topic_config_add(struct topic_config *to, const struct topic_config *from);
/* Copies from.  The previous content of to is overwritten without being freed. */
void topic_config_copy(struct topic_config *to, const struct topic_config *from);
/* Frees all overrides and leaves none. */
void topic_config_clear(struct topic_config *config);

/* ---- Values; name is one of the table ---- */

/* Returns the override, or NULL. */
const char *topic_config_override_of(const struct topic_config *config,
                                     const struct topic_config_row *row);
const char *topic_config_override(const struct topic_config *config, const char *name);
/* Returns false for a config that Kafka lacks and the topic does not set.  Responses leave such a
 * config out, because tools write all that they have read to other clusters. */
bool topic_config_is_listed(const struct topic_config *config, const struct topic_config_row *row);
/* Return the effective value: the override or the default. */
int64_t topic_config_number(const struct topic_config *config, const char *name);
bool topic_config_boolean(const struct topic_config *config, const char *name);
const char *topic_config_text(const struct topic_config *config, const char *name);

#endif

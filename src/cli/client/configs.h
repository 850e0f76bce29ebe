/* SPDX-License-Identifier: Apache-2.0
 *
 * configs.h -- reads and changes the configs of topics, groups and brokers.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_CONFIGS_H
#define CLI_CLIENT_CONFIGS_H

#include "cli/client/admin_client.h"
#include "cluster/topic_rules.h"

enum config_resource {
    CONFIG_RESOURCE_TOPIC = 2,
    CONFIG_RESOURCE_BROKER = 4,
    CONFIG_RESOURCE_GROUP = 32
};

/* These three return {name: {value, source}}, which the caller releases.  They return JSON's null
 * to a user without the permission describe-configs, and NULL with the client's error. */
json_t *configs_of_topic(struct admin_client *admin, const char *topic);
json_t *configs_of_group(struct admin_client *admin, const char *group);
/* key: the only config to read, or NULL for all. */
json_t *configs_of_broker(struct admin_client *admin, struct admin_broker *broker, const char *key);
/* Adds the groups that may have configs to the keys of an object.  Returns the broker's error code;
 * the client then has the reason. */
int16_t configs_list_groups(struct admin_client *admin, json_t *names);

/* A config of older Kafka brokers, which configs_of_topics() turns into its successors. */
#define CONFIG_TIMESTAMP_DIFFERENCE "message.timestamp.difference.max.ms"

/* The configs of a topic that cluster/topic_config.h knows, by their position in its table. */
struct config_values {
    int16_t error;
    uint64_t overrides;                        /* a bit for each config that the topic sets */
    const char *values[TOPIC_CONFIG_ROWS_MAX]; /* NULL: not listed */
};

/* Reads the configs of some topics into the client's memory.  Returns a row for each topic of
 * the client, or NULL with the client's error. */
struct config_values *configs_of_topics(struct admin_client *admin,
                                        const struct topic_list *topics);
/* name: one of the table.  Returns NULL for a config that the broker has not listed. */
const char *config_value(const struct config_values *configs, const char *name);
bool config_has_value(const struct config_values *configs, const char *name, const char *value);
/* Borrows the value, and ignores a name that the table lacks. */
void config_put(struct config_values *configs, struct wire_string name, const char *value,
                bool is_override);
/* Returns the rules of a topic with these configs, on a broker with an archive. */
struct topic_rules config_rules(const struct config_values *configs);

struct config_change {
    const char *name;
    const char *value; /* NULL: the topic returns to the default */
};

/* Both return the broker's error code; the client then has the reason.  only_validates: asks
 * whether the broker would accept the changes. */
int16_t configs_alter(struct admin_client *admin, enum config_resource type,
                      struct wire_string name, const struct config_change *changes, int32_t count,
                      bool only_validates);
int16_t configs_change_topic(struct admin_client *admin, const char *topic,
                             const struct config_change *changes, int32_t count);

#endif

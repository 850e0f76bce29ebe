/* SPDX-License-Identifier: Apache-2.0
 *
 * topics.h -- creates topics, adds partitions to them, and deletes them.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_TOPICS_H
#define CLI_CLIENT_TOPICS_H

#include "cli/client/configs.h"

struct topic_settings {
    int32_t partition_count; /* -1: the cluster's default, as in the next field */
    int16_t replication_factor;
    struct config_change *configs;
    int32_t config_count;
};

struct topic_result {
    int16_t error;
    struct wire_string message; /* valid until the next request */
};

/* Both return a result for each name, in the order of the names, or NULL with the client's error.
 * No name may stand twice. */
const struct topic_result *topics_create(struct admin_client *admin, struct admin_broker *broker,
                                         const char *const *names, size_t count,
                                         const struct topic_settings *settings,
                                         bool only_validates);
const struct topic_result *topics_delete(struct admin_client *admin, struct admin_broker *broker,
                                         const char *const *names, size_t count);

/* Returns the factor that a new topic would get, or -1 when the cluster does not tell it. */
int16_t topics_default_replication_factor(struct admin_client *admin, const char *new_name);
/* Returns the replicas for the copy of a topic.  Two become three where there are three brokers:
 * Kafka goes on with one of two replicas, but a Raft group stops. */
int16_t topics_safe_replication_factor(const struct admin_client *admin, int32_t source_factor);

/* These three return the broker's error code; the client then has the reason. */
int16_t topics_create_one(struct admin_client *admin, const char *name,
                          const struct topic_settings *settings, bool only_validates);
int16_t topics_default_configs(struct admin_client *admin, const char *new_name,
                               struct config_values *configs);
int16_t topics_add_partitions(struct admin_client *admin, const char *name, int32_t total_count,
                              bool only_validates);

#endif

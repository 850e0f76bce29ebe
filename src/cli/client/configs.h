/* SPDX-License-Identifier: Apache-2.0
 *
 * configs.h -- reads the configs of topics, groups and brokers.
 *
 * All functions return {name: {value, source}}, which the caller releases.  They return
 * JSON's null to a user without the permission describe-configs, and NULL with the client's error.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_CONFIGS_H
#define CLI_CLIENT_CONFIGS_H

#include "cli/client/admin_client.h"

enum config_resource {
    CONFIG_RESOURCE_TOPIC = 2,
    CONFIG_RESOURCE_BROKER = 4,
    CONFIG_RESOURCE_GROUP = 32
};

json_t *configs_of_topic(struct admin_client *admin, const char *topic);
json_t *configs_of_group(struct admin_client *admin, const char *group);
/* key: the only config to read, or NULL for all. */
json_t *configs_of_broker(struct admin_client *admin, struct admin_broker *broker, const char *key);

#endif

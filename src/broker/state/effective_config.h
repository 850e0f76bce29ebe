/* SPDX-License-Identifier: Apache-2.0
 *
 * effective_config.h -- the value of a config that is in force on this broker, and its source.
 *
 * The first value that exists is in force: the topic's own; the one set for this broker while it
 * runs; the one set for all brokers while they run; the config file's; the default.  These
 * texts are for showing.  Decisions rest on a topic's rules (cluster/topic_rules.h).
 *
 * Locality: the owner of the shard, whose copy of the metadata is read.
 */
#ifndef BROKER_STATE_EFFECTIVE_CONFIG_H
#define BROKER_STATE_EFFECTIVE_CONFIG_H

#include "cluster/topic_config.h"

#include <stddef.h>

struct broker_shard;

/* The values are those of the Kafka protocol. */
enum config_source {
    CONFIG_SOURCE_TOPIC = 1,
    CONFIG_SOURCE_DYNAMIC_BROKER = 2,
    CONFIG_SOURCE_DYNAMIC_DEFAULT = 3,
    CONFIG_SOURCE_STATIC_BROKER = 4,
    CONFIG_SOURCE_DEFAULT = 5,
    CONFIG_SOURCE_GROUP = 8,
};

struct config_value {
    const char *text; /* borrowed until the next change of the metadata */
    enum config_source source;
};

#define CONFIG_VALUES_MAX 5 /* one of each source */

/* Lists all values of a config: the one in force first, the default last.  Returns their number, at
 * least 1.  topic: the topic's own configs; NULL: a topic without any. */
size_t effective_config_values(const struct broker_shard *shard, const struct topic_config *topic,
                               const struct topic_config_row *row,
                               struct config_value values[CONFIG_VALUES_MAX]);
/* Returns the value in force, by a name of the topic table. */
const char *effective_config_text(const struct broker_shard *shard,
                                  const struct topic_config *topic, const char *name);

/* This broker's limits that can change while it runs (dynamic_config.h).  They are computed again
 * after each change. */
struct broker_limits {
    uint32_t connections_max;
    uint32_t connections_per_address_max;
    uint64_t catch_up_bytes_per_second;
};
struct broker_limits effective_broker_limits(const struct broker_shard *shard);

#endif

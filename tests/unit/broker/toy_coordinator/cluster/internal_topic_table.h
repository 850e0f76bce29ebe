/* SPDX-License-Identifier: Apache-2.0
 *
 * internal_topic_table.h -- the broker's table with the one row of the toy coordinator.
 */
#include "../../../../../src/cluster/internal_topic_table.h"

/* clang-format off */
INTERNAL_TOPIC(INTERNAL_TOPIC_TOYS, "__toys", 2, toy_machine,
               .partitions = CONFIG_FIELD(default_partitions),
               .replicas = CONFIG_FIELD(default_replication_factor),
               .configs = CONFIGS(CONFIG("retention.ms", "-1")),
               .key_target = ACCESS_GROUP,
               .missing_error = WIRE_ERROR_COORDINATOR_NOT_AVAILABLE)
/* clang-format on */

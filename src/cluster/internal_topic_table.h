/* SPDX-License-Identifier: Apache-2.0
 *
 * internal_topic_table.h -- the internal topics, each with the coordinator that its records feed.
 *
 * A new coordinator is a row here and a state machine (broker/coordinator/state_machine.h).  A file
 * defines INTERNAL_TOPIC to take the columns that it needs, and includes this one.  The columns:
 *
 *   id, name, coordinator type                  struct internal_topic (cluster/internal_topic.h)
 *   state machine, and the named rest           struct coordinator_kind
 *                                               (broker/route/coordinator_kind.h)
 */

/* clang-format off */
INTERNAL_TOPIC(INTERNAL_TOPIC_OFFSETS, "__consumer_offsets", 0, group_machine,
               .partitions = CONFIG_FIELD(offsets_topic_partitions),
               .replicas = CONFIG_FIELD(offsets_topic_replication_factor),
               .configs = CONFIGS(CONFIG("cleanup.policy", "compact"),
                                  CONFIG("segment.bytes", "104857600")),
               .key_target = ACCESS_GROUP,
               .is_restorable = true)

INTERNAL_TOPIC(INTERNAL_TOPIC_TRANSACTIONS, "__transaction_state", 1, txn_machine,
               .partitions = CONFIG_FIELD(transaction_topic_partitions),
               .replicas = CONFIG_FIELD(transaction_topic_replication_factor),
               .configs = CONFIGS(CONFIG("cleanup.policy", "compact"),
                                  CONFIG("segment.bytes", "104857600")),
               .key_target = ACCESS_TRANSACTIONAL_ID,
               .missing_error = WIRE_ERROR_NOT_COORDINATOR,
               .is_essential = true)

INTERNAL_TOPIC(INTERNAL_TOPIC_SHARES, "__share_group_state", -1, share_machine,
               .partitions = CONFIG_FIELD(share_topic_partitions),
               .replicas = CONFIG_FIELD(share_topic_replication_factor),
               .configs = CONFIGS(CONFIG("cleanup.policy", "compact"),
                                  CONFIG("segment.bytes", "104857600")),
               .is_essential = true)

/* Internal only with a marked topic id: another registry may own a topic of this name. */
INTERNAL_TOPIC(INTERNAL_TOPIC_SCHEMAS, "_schemas", -1, registry_machine,
               .has_one_partition = true,
               .replicas = CONFIG_FIELD(offsets_topic_replication_factor),
               .configs = CONFIGS(CONFIG("cleanup.policy", "compact"),
                                  CONFIG("segment.bytes", "104857600")))
/* clang-format on */

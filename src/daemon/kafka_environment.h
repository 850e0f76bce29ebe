/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_environment.h -- translates the variables of Kafka's container images into the broker's
 * config, for --kafka-environment.
 *
 * A config that Flotilla has under Kafka's name is set.  A config of security that is not
 * translated is a fault, so that no test of security passes against an open broker.  So is a rule
 * that Flotilla would not enforce.  All others are ignored.
 *
 * Locality: main thread.
 */
#ifndef DAEMON_KAFKA_ENVIRONMENT_H
#define DAEMON_KAFKA_ENVIRONMENT_H

#include "daemon/kafka_listeners.h"

/* Raft's messages and files use the id 0 for "no broker", so Kafka's node 0 gets this one. */
#define KAFKA_NODE_ZERO_ID 1000

/* The subjects of warnings, kept until the log has started.  Zeroed: none. */
struct kafka_environment_notes {
    char ignored[768]; /* names of variables, as far as they fit */
    char lowered[512]; /* the same for limits above the range of their key */
    bool has_node_zero;
    bool expects_zookeeper;
};

/* Reads the texts NAME=VALUE, which end with NULL. */
void kafka_environment_read(char *const *environment, kafka_host_resolver *resolve,
                            struct broker_config *config, struct kafka_environment_notes *notes,
                            struct config_faults *faults);
void kafka_environment_warn(const struct kafka_environment_notes *notes);

#endif

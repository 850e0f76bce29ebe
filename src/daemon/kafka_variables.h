/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_variables.h -- finds Kafka's configs in the variables that its container images read.
 *
 * KAFKA_NUM_PARTITIONS (Apache, Confluent) and KAFKA_CFG_NUM_PARTITIONS (Bitnami) both set
 * num.partitions; the latter wins.  In a name, _ stands for a dot, __ for _ and ___ for a hyphen.
 *
 * Locality: any; pure.
 */
#ifndef DAEMON_KAFKA_VARIABLES_H
#define DAEMON_KAFKA_VARIABLES_H

#include <stdbool.h>
#include <stddef.h>

#define KAFKA_VARIABLE_NAME_BYTES_MAX 128

struct kafka_variable {
    char name[KAFKA_VARIABLE_NAME_BYTES_MAX];   /* KAFKA_NUM_PARTITIONS */
    char config[KAFKA_VARIABLE_NAME_BYTES_MAX]; /* num.partitions */
    const char *value;                          /* not empty; lies in the environment */
    bool is_taken;
};

struct kafka_variables {
    struct kafka_variable *items;
    size_t count;
};

/* Collects the variables among the texts NAME=VALUE, which end with NULL.  An empty one counts as
 * not set.  CLUSTER_ID, which has no prefix, sets cluster.id. */
void kafka_variables_collect(struct kafka_variables *variables, char *const *environment);
void kafka_variables_free(struct kafka_variables *variables);
/* Marks all variables of a config as taken.  Returns the one that counts, or NULL. */
const struct kafka_variable *kafka_variables_take(struct kafka_variables *variables,
                                                  const char *config);

/* Returns true for the variables that Kubernetes sets for a service: one named kafka gives every
 * pod KAFKA_PORT=tcp://10.0.0.1:9092 and more. */
bool variable_describes_a_service(const char *name, const char *value);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * kind_table.h -- makes a consumer_table that knows all kinds of groups.
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_KINDS_KIND_TABLE_H
#define CONSUMER_KINDS_KIND_TABLE_H

#include "consumer/consumer.h"

/* Copies host and limits.  consumer_table_free() frees the table. */
struct consumer_table *consumer_table_new(const struct consumer_host *host,
                                          const struct consumer_limits *limits);
/* Returns the name in ListGroups. */
const char *consumer_group_type_name(enum consumer_group_type type);

#endif

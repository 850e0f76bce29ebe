/* SPDX-License-Identifier: Apache-2.0
 *
 * doubt.h -- keeps the offsets of unknown topics while the host's metadata may lag.
 *
 * An earlier coordinator may have taken commits for a topic that this host has not heard of yet.
 * Such a topic looks like a deleted one.
 *
 * Locality: the shard of the partition.
 */
#ifndef CONSUMER_DOUBT_H
#define CONSUMER_DOUBT_H

#include <stdbool.h>

struct consumer_table;

/* In doubt, sweeps spare the offsets of unknown partitions, and fetches of them get
 * COORDINATOR_LOAD_IN_PROGRESS.  Other offsets are served as always. */
void consumer_table_set_doubt(struct consumer_table *table, bool doubts_metadata);
/* Returns true when the host knows the partition of every committed and pending offset. */
bool consumer_table_knows_all_topics(const struct consumer_table *table);

#endif

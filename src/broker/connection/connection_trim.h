/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_trim.h -- lets a shard return memory to the system whenever the heap in use has
 * fallen.
 *
 * Locality: the shard of the connections.
 */
#ifndef BROKER_CONNECTION_CONNECTION_TRIM_H
#define BROKER_CONNECTION_CONNECTION_TRIM_H

struct connection_table;

/* Watches the heap of the whole process, until the table is freed.  Only one shard calls this. */
void connection_trim_watch_heap(struct connection_table *table);

#endif

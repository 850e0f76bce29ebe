/* SPDX-License-Identifier: Apache-2.0
 *
 * cleanup.c -- limits the bytes that sweeps and deletions of groups have on their way into the log.
 *
 * The tombstones of many commits can exceed what a leader may hold uncommitted.  The log would
 * refuse the rest of them, and the commits of other groups too.
 *
 * Invariant: a deletion waits only while a batch is on its way.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/consumer_private.h"

struct cleanup_write {
    struct coordinator_write write;
    struct consumer_table *table;
    size_t bytes;
    void (*done)(void *context, enum wire_error error);
    void *context;
};

bool consumer_cleanup_has_room(const struct consumer_table *table)
{
    return table->cleanup_bytes < table->limits.record_bytes_max / 2;
}

static void written(struct coordinator_write *write, enum wire_error error)
{
    struct cleanup_write *cleanup = container_of(write, struct cleanup_write, write);
    cleanup->table->cleanup_bytes -= cleanup->bytes;
    cleanup->done(cleanup->context, error);
    consumer_deletions_resume(cleanup->table, error);
    memory_free(cleanup);
}

void consumer_cleanup_append(struct consumer_table *table, struct buf *batch,
                             void (*done)(void *context, enum wire_error error), void *context)
{
    struct cleanup_write *cleanup = memory_allocate(sizeof *cleanup);
    *cleanup = (struct cleanup_write){.write.done = written,
                                      .table = table,
                                      .bytes = batch->length_bytes,
                                      .done = done,
                                      .context = context};
    table->cleanup_bytes += cleanup->bytes;
    table->host.append(table->host.owner, batch, &cleanup->write);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * toy_machine.c -- the one file of the toy coordinator, which counts its committed records.
 *
 * A leader writes one record at its first tick.
 */
#include "base/memory.h"
#include "broker/coordinator/state_machine.h"
#include "wire/batch.h"

struct toy {
    int64_t count; /* first: the table that requests read */
    struct coordinator *runtime;
    struct coordinator_write write;
    int64_t wall_ms;
    bool must_write;
};

static void *create(struct coordinator *runtime, struct broker_shard *shard)
{
    (void)shard;
    struct toy *toy = memory_allocate_zeroed(sizeof *toy);
    toy->runtime = runtime;
    return toy;
}

static void *enter(void *state, int64_t now_ms, int64_t wall_ms)
{
    (void)now_ms;
    ((struct toy *)state)->wall_ms = wall_ms;
    return state;
}

static int64_t leave(void *state)
{
    return ((struct toy *)state)->must_write ? 0 : INT64_MAX;
}

static void apply(void *state, const uint8_t *batch, size_t length)
{
    struct wire_batch head;
    ((struct toy *)state)->count += wire_batch_read(&head, batch, length) ? head.record_count : 0;
}

static void lead(void *state, uint64_t term)
{
    (void)term;
    ((struct toy *)state)->must_write = true;
}

static void follow(void *state)
{
    ((struct toy *)state)->must_write = false;
}

static void written(struct coordinator_write *write, enum wire_error error)
{
    container_of(write, struct toy, write)->must_write = error != WIRE_ERROR_NONE;
}

static void tick(void *state)
{
    struct toy *toy = state;
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, toy->wall_ms);
    wire_batch_writer_add(&writer, "key", 3, "value", 5);
    toy->must_write = false;
    toy->write.done = written;
    coordinator_write(toy->runtime, wire_batch_writer_finish(&writer), &toy->write);
}

static struct buf *snapshot(void *state)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 8);
    wire_write_int64(&writer, ((struct toy *)state)->count);
    return wire_writer_take(&writer);
}

static bool restore(void *state, const uint8_t *content, size_t length)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, content, length, NULL);
    ((struct toy *)state)->count = wire_read_int64(&cursor);
    return cursor.error == NULL;
}

static void reset(void *state)
{
    ((struct toy *)state)->count = 0;
}

const struct state_machine toy_machine = {
    .create = create,
    .destroy = memory_free,
    .enter = enter,
    .leave = leave,
    .apply = apply,
    .lead = lead,
    .follow = follow,
    .tick = tick,
    .snapshot = snapshot,
    .restore = restore,
    .reset = reset,
};

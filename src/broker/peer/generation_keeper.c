/* SPDX-License-Identifier: Apache-2.0
 *
 * generation_keeper.c -- see generation_keeper.h.
 *
 * The first page of `commit-checkpoint` holds two records, one for even and one for odd
 * generations, so a torn write leaves the generation before.  A record: own generation (8), number
 * of brokers (4), each with broker id (4), directory id (16) and generation (8); crc32c (4).
 */
#include "broker/peer/generation_keeper.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/disk/disk_probe.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"
#include "replica/commit_checkpoint_file.h"
#include "wire/cursor.h"
#include "wire/writer.h"

#include <errno.h>
#include <string.h>

#define GENERATION_NS 3000000000ull
#define RECORD_BYTES 512

struct generation_keeper {
    struct broker_shard *shard;
    struct io_work work;
    struct buf *record; /* being written; NULL: no work runs */
    uint64_t generation;
    uint64_t begin_ns;
    int write_result;
    int sync_result;
    int result_before; /* of the write before; a lasting failure is logged once */
};

/* ---- Records ---- */

static uint64_t position_of(uint64_t generation)
{
    return COMMIT_CHECKPOINT_OWNER_POSITION + generation % 2 * RECORD_BYTES;
}

static struct buf *encode(uint64_t generation, const struct generations *others)
{
    struct wire_writer writer;
    wire_writer_init(&writer, RECORD_BYTES);
    wire_write_int64(&writer, (int64_t)generation);
    wire_write_uint32(&writer, others->count);
    for (uint32_t i = 0; i < others->count; i++) {
        wire_write_uint32(&writer, others->items[i].broker_id);
        wire_write_uuid(&writer, &others->items[i].directory_id);
        wire_write_int64(&writer, (int64_t)others->items[i].number);
    }
    wire_write_uint32(&writer, crc32c(0, writer.buf->data, wire_writer_length(&writer)));
    ensure(wire_writer_length(&writer) <= RECORD_BYTES);
    return wire_writer_take(&writer);
}

/* Returns the own generation, or 0 when the record is invalid. */
static uint64_t decode(const uint8_t *record, struct generations *others)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, record, RECORD_BYTES, NULL);
    uint64_t generation = (uint64_t)wire_read_int64(&cursor);
    others->count = wire_read_uint32(&cursor);
    if (others->count > GENERATIONS_MAX) {
        return 0;
    }
    for (uint32_t i = 0; i < others->count; i++) {
        others->items[i].broker_id = wire_read_uint32(&cursor);
        others->items[i].directory_id = wire_read_uuid(&cursor);
        others->items[i].number = (uint64_t)wire_read_int64(&cursor);
    }
    uint32_t crc = crc32c(0, record, RECORD_BYTES - wire_remaining(&cursor));
    return wire_read_uint32(&cursor) == crc ? generation : 0;
}

int generations_load(struct broker *broker, struct generations *others)
{
    struct buf *content = NULL;
    uint64_t newest = 0;
    int result = commit_checkpoint_read(broker->config->data_directory, &content);
    for (uint64_t i = 0; result == 0 && i < 2; i++) {
        struct generations found;
        uint64_t generation = content->length_bytes >= position_of(i) + RECORD_BYTES
                                  ? decode(content->data + position_of(i), &found)
                                  : 0;
        if (generation > newest) {
            newest = generation;
            *others = found;
        }
    }
    buf_release(content);
    atomic_init(&broker->generation, newest);
    atomic_init(&broker->synced_generation, 0);
    return result;
}

uint64_t generation_to_announce(const struct broker *broker)
{
    uint64_t generation = atomic_load(&broker->synced_generation);
    return generation > 0 ? generation - 1 : 0;
}

/* ---- Storing ---- */

static void write_record(struct io_work *work)
{
    struct generation_keeper *keeper = container_of(work, struct generation_keeper, work);
    struct io_file *file = NULL;
    int result = commit_checkpoint_open(keeper->shard->config->data_directory, &file);
    if (result == 0) {
        result = io_file_write(file, position_of(keeper->generation), keeper->record->data,
                               keeper->record->length_bytes);
    }
    keeper->write_result = result;
    keeper->sync_result = result == 0 ? io_file_sync(file) : 0;
    io_file_release(file);
}

/* After a failed write the generation stays, and the next attempt writes the record anew. */
static void record_written(struct io_work *work)
{
    struct generation_keeper *keeper = container_of(work, struct generation_keeper, work);
    buf_release(keeper->record);
    keeper->record = NULL;
    disk_probe_note_sync(keeper->shard, io_now_ns(keeper->shard->loop) - keeper->begin_ns);
    if (keeper->sync_result != 0 || keeper->write_result == -EIO) {
        broker_abandon("cannot write the data directory's " COMMIT_CHECKPOINT_NAME " file");
    }
    if (keeper->write_result == 0) {
        atomic_store(&keeper->shard->broker->generation, keeper->generation);
        atomic_store(&keeper->shard->broker->synced_generation, keeper->generation);
    } else if (keeper->write_result != keeper->result_before) {
        trace_warn("cannot store the generation of the data directory: %s",
                   strerror(-keeper->write_result));
    }
    keeper->result_before = keeper->write_result;
}

static bool has_company(const struct broker_shard *shard)
{
    const struct cluster_broker *broker = NULL;
    size_t position = 0;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        if (peer_link_is_attached(shard->links, broker->id)) {
            return true;
        }
    }
    return false;
}

/* Makes room for others in a full list. */
static void forget_departed(struct broker_shard *shard)
{
    struct generations *known = &shard->generations;
    for (uint32_t i = 0; i < known->count && known->count == GENERATIONS_MAX; i++) {
        if (cluster_broker_find(shard->metadata, known->items[i].broker_id) == NULL) {
            known->items[i] = known->items[--known->count];
        }
    }
}

/* A keeper that may not raise the generation stores the same one again.  The broker can then
 * announce it, and remembers those of the others. */
static void store_due(struct broker_shard *shard)
{
    struct generation_keeper *keeper = shard->generation_keeper;
    struct broker *broker = shard->broker;
    uint64_t generation = atomic_load(&broker->generation);
    bool raises = broker->has_joined && has_company(shard);
    bool repeats = generation > 0 &&
                   (!broker->has_joined || generation != atomic_load(&broker->synced_generation));
    if (keeper->record != NULL || !(raises || repeats)) {
        return;
    }
    if (raises) {
        forget_departed(shard);
    }
    keeper->begin_ns = io_now_ns(shard->loop);
    keeper->generation = raises ? generation + 1 : generation;
    keeper->record = encode(keeper->generation, &shard->generations);
    io_sync_work_submit(shard->loop, &keeper->work);
}

/* ---- Start and stop ---- */

static void generation_keeper_new(struct broker_shard *shard)
{
    struct generation_keeper *keeper = memory_allocate_zeroed(sizeof *keeper);
    keeper->shard = shard;
    keeper->work.run = write_record;
    keeper->work.done = record_written;
    list_node_init(&keeper->work.node);
    shard->generation_keeper = keeper;
}

static bool generation_keeper_is_idle(const struct broker_shard *shard)
{
    return shard->generation_keeper->record == NULL;
}

static void generation_keeper_free(struct broker_shard *shard)
{
    require(generation_keeper_is_idle(shard));
    memory_free(shard->generation_keeper);
}

const struct shard_service generation_keeper_service = {
    .name = "generation_keeper",
    .is_for_shard_0 = true,
    .make = generation_keeper_new,
    .start = store_due,
    .tick = store_due,
    .tick_ns = GENERATION_NS,
    .is_idle = generation_keeper_is_idle,
    .free = generation_keeper_free,
};

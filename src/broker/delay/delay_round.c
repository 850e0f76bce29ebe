/* SPDX-License-Identifier: Apache-2.0
 *
 * delay_round.c -- see delay_round.h.
 *
 * The round reads in the order of offsets, so that it reads each stored batch once, and writes in
 * the order of due times.  Scattered records cost a read each, so several reads run side by side.
 */
#include "broker/delay/delay_round.h"

#include "base/assert.h"
#include "base/big_endian.h"
#include "base/memory.h"
#include "base/murmur2.h"
#include "broker/partition/partition.h"
#include "cluster/topic_rules.h"
#include "delay/headers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A read goes on beyond the first batch when the next wanted record is this near. */
#define NEAR_OFFSETS 32
#define NEAR_READ_BYTES (256u * 1024)
#define READERS_MAX 16
#define ORIGIN_BYTES_MAX 300

struct delay_copy {
    struct delay_entry entry;
    int32_t partition;   /* of the target */
    bool is_found;       /* false for a record that DeleteRecords has taken away */
    uint8_t compression; /* of its stored batch */
    size_t position;     /* of key, value and headers in the round's bytes */
    int32_t key_length;
    int32_t value_length;
    int32_t headers_length;
    int32_t header_count;
};

struct delay_reader {
    struct record_read read;
    struct delay_round *round;
    size_t wanted; /* the first copy that has not been looked for */
    size_t end;
};

static int compare(int64_t left, int64_t right)
{
    return (left > right) - (left < right);
}

static int by_offset(const void *left, const void *right)
{
    return compare(((const struct delay_copy *)left)->entry.offset,
                   ((const struct delay_copy *)right)->entry.offset);
}

static int by_partition_and_time(const void *left, const void *right)
{
    const struct delay_copy *a = left;
    const struct delay_copy *b = right;
    int order = compare(a->partition, b->partition);
    order = order != 0 ? order : compare((int64_t)a->entry.due_ms, (int64_t)b->entry.due_ms);
    return order != 0 ? order : by_offset(a, b);
}

/* ---- Reading ---- */

static uint64_t offset_at(const struct delay_reader *reader, size_t place)
{
    return place < reader->end ? (uint64_t)reader->round->copies[place].entry.offset : UINT64_MAX;
}

/* Gives up the records below the offset that have not been found: the log no longer has them. */
static void skip(struct delay_reader *reader, uint64_t offset)
{
    while (offset_at(reader, reader->wanted) < offset) {
        reader->wanted++;
    }
}

static size_t bytes_of(int32_t length)
{
    return length > 0 ? (size_t)length : 0;
}

static void visit(struct record_read *read, const struct wire_batch *batch,
                  const struct wire_record *record)
{
    struct delay_reader *reader = container_of(read, struct delay_reader, read);
    struct wire_writer *bytes = &reader->round->bytes;
    uint64_t offset = (uint64_t)(batch->base_offset + record->offset_delta);
    skip(reader, offset);
    if (offset != offset_at(reader, reader->wanted)) {
        return;
    }
    struct delay_copy *copy = &reader->round->copies[reader->wanted++];
    *copy = (struct delay_copy){.entry = copy->entry,
                                .is_found = true,
                                .compression = (uint8_t)wire_batch_compression(batch),
                                .position = wire_writer_length(bytes),
                                .key_length = record->key.length,
                                .value_length = record->value.length,
                                .headers_length = record->headers.length,
                                .header_count = record->header_count};
    wire_write_raw(bytes, record->key.data, bytes_of(record->key.length));
    wire_write_raw(bytes, record->value.data, bytes_of(record->value.length));
    wire_write_raw(bytes, record->headers.data, bytes_of(record->headers.length));
    if (offset_at(reader, reader->wanted) >
        (uint64_t)(batch->base_offset + batch->last_offset_delta) + NEAR_OFFSETS) {
        read->end_offset = offset + 1; /* spares the rest of the batch */
    }
}

static void end_read(struct record_read *read, enum wire_error error)
{
    struct delay_reader *reader = container_of(read, struct delay_reader, read);
    skip(reader, read->offset);
    reader->round->read_count--;
    reader->round->read_done(reader->round, error);
}

bool delay_round_read(struct delay_round *round, const struct partition *partition,
                      uint64_t start_offset)
{
    bool reads = false;
    for (uint32_t i = 0; i < round->reader_count; i++) {
        struct delay_reader *reader = &round->readers[i];
        skip(reader, start_offset);
        if (reader->wanted < reader->end) {
            uint64_t offset = offset_at(reader, reader->wanted);
            bool is_dense = offset_at(reader, reader->wanted + 1) - offset <= NEAR_OFFSETS;
            reader->read =
                (struct record_read){.offset = offset,
                                     .end_offset = offset_at(reader, reader->end - 1) + 1,
                                     .bytes_max = is_dense ? NEAR_READ_BYTES : 1,
                                     .visit = visit,
                                     .done = end_read};
            reads = true;
            round->read_count++;
            record_read_start(partition, &reader->read);
        }
    }
    return reads;
}

/* ---- Life ---- */

/* Shares the copies evenly, but never between two that may lie in one batch. */
static void make_readers(struct delay_round *round, uint64_t batch_offsets)
{
    size_t share = (round->count + READERS_MAX - 1) / READERS_MAX;
    round->readers = memory_allocate(READERS_MAX * sizeof *round->readers);
    for (size_t first = 0, end = 1; end <= round->count; end++) {
        if (end == round->count ||
            (end - first >= share &&
             (uint64_t)(round->copies[end].entry.offset - round->copies[end - 1].entry.offset) >=
                 batch_offsets + NEAR_OFFSETS)) {
            round->readers[round->reader_count++] =
                (struct delay_reader){.round = round, .wanted = first, .end = end};
            first = end;
        }
    }
}

void delay_round_init(struct delay_round *round, const struct delay_entries *entries,
                      uint64_t batch_offsets,
                      void (*read_done)(struct delay_round *round, enum wire_error error))
{
    *round = (struct delay_round){
        .copies = memory_allocate_zeroed((entries->count + 1) * sizeof *round->copies),
        .count = entries->count,
        .read_done = read_done};
    for (size_t i = 0; i < entries->count; i++) {
        round->copies[i].entry = entries->at[i];
    }
    qsort(round->copies, round->count, sizeof *round->copies, by_offset);
    make_readers(round, batch_offsets);
    wire_writer_init(&round->bytes, 256);
}

void delay_round_clear(struct delay_round *round)
{
    require(round->read_count == 0);
    if (round->copies != NULL) {
        memory_free(round->copies);
        memory_free(round->readers);
        wire_writer_free(&round->bytes);
    }
    *round = (struct delay_round){0};
}

/* ---- Writing ---- */

static struct wire_record record_of(const struct delay_round *round, const struct delay_copy *copy)
{
    const uint8_t *key = round->bytes.buf->data + copy->position;
    const uint8_t *value = key + bytes_of(copy->key_length);
    return (struct wire_record){
        .key = {key, copy->key_length},
        .value = {value, copy->value_length},
        .headers = {value + bytes_of(copy->value_length), copy->headers_length},
        .header_count = copy->header_count};
}

/* Gives each run of offsets to all partitions in turn.  A hash chooses the first of them, because
 * markers and progress take offsets at regular distances.  No other record has an influence, so a
 * repeated round chooses the same after DeleteRecords. */
static int32_t keyless_partition(const struct partition_spec *source,
                                 const struct delay_route *route, int64_t offset)
{
    int64_t turn = route->producer_epoch;
    if (route->spreads) {
        uint8_t run[8];
        big_endian_put(run, (uint64_t)(offset / route->partition_count), sizeof run);
        turn = offset % route->partition_count +
               murmur2_partition(run, sizeof run, route->partition_count);
    }
    return (int32_t)((source->partition + turn) % route->partition_count);
}

int32_t delay_partition_of(const struct partition_spec *source, const struct delay_route *route,
                           struct wire_bytes key, int64_t offset)
{
    return key.length >= 0 ? murmur2_partition(key.data, (size_t)key.length, route->partition_count)
                           : keyless_partition(source, route, offset);
}

static void choose_partitions(struct delay_round *round, const struct partition_spec *source,
                              const struct delay_route *route)
{
    size_t count = 0;
    for (size_t i = 0; i < round->count; i++) {
        struct delay_copy copy = round->copies[i];
        copy.partition =
            delay_partition_of(source, route, record_of(round, &copy).key, copy.entry.offset);
        round->copies[count] = copy;
        count += copy.is_found;
    }
    round->count = count;
    qsort(round->copies, count, sizeof *round->copies, by_partition_and_time);
}

/* Producers may omit the key until the target is compacted, and readers of such a topic expect one.
 * So such a record gets its origin as the key, which no other record has. */
static void add_record(struct wire_batch_writer *writer, struct wire_record record,
                       const struct delay_sending *sending, int64_t offset)
{
    const struct partition_spec *source = sending->source;
    char origin[ORIGIN_BYTES_MAX];
    int length = snprintf(origin, sizeof origin, "%s-%" PRIu32 "@%" PRId64, source->topic,
                          source->partition, offset);
    const struct wire_header header = {
        {(const uint8_t *)DELAY_HEADER_ORIGIN, sizeof DELAY_HEADER_ORIGIN - 1},
        {(const uint8_t *)origin, length}};
    if (record.key.length < 0 && sending->target->needs_keys) {
        record.key = header.value;
    }
    wire_batch_writer_add_record(writer, &record, &header, 1);
}

struct buf *delay_round_take_batch(struct delay_round *round, const struct delay_sending *sending,
                                   int32_t *partition)
{
    if (round->sent == 0) {
        choose_partitions(round, sending->source, sending->route);
    }
    while (sending->progress != NULL && round->sent < round->count &&
           delay_partition_is_stuck(sending->progress, round->copies[round->sent].partition)) {
        round->sent++;
    }
    if (round->sent == round->count) {
        return NULL;
    }
    *partition = round->copies[round->sent].partition;
    int compression = WIRE_COMPRESSION_NONE;
    bool may_compress = true;
    struct wire_batch_writer writer;
    struct wire_writer headers;
    wire_batch_writer_begin(&writer, sending->timestamp_ms);
    wire_writer_init(&headers, 256);
    for (; round->sent < round->count && round->copies[round->sent].partition == *partition;
         round->sent++) {
        const struct delay_copy *copy = &round->copies[round->sent];
        struct wire_record record = record_of(round, copy);
        if (sending->route->spreads) { /* an old stored round must repeat the bytes it began with */
            delay_headers_spend(&record, sending->target->delays, &headers);
        }
        size_t position = wire_writer_length(&writer.writer);
        add_record(&writer, record, sending, copy->entry.offset);
        may_compress &=
            wire_writer_length(&writer.writer) - position <= sending->target->record_bytes_max;
        compression = compression != WIRE_COMPRESSION_NONE ? compression : copy->compression;
    }
    wire_writer_free(&headers);
    compression = sending->target->compression >= 0 ? sending->target->compression : compression;
    return wire_batch_writer_compress(&writer, may_compress ? (enum wire_compression)compression
                                                            : WIRE_COMPRESSION_NONE);
}

size_t delay_round_hold(const struct delay_round *round, struct delay_schedule *schedule)
{
    size_t others = 0;
    for (size_t i = 0; i < round->count; i++) {
        const struct delay_copy *copy = &round->copies[i];
        if (delay_partition_is_stuck(&schedule->progress, copy->partition)) {
            delay_schedule_hold(schedule, copy->partition, copy->entry);
        } else {
            others++;
        }
    }
    return others;
}

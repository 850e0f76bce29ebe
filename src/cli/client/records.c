/* SPDX-License-Identifier: Apache-2.0
 *
 * records.c -- see records.h.
 */
#include "cli/client/records.h"

#define BASE_OFFSET_MAX (INT64_MAX / 2) /* leaves room for sums */

void records_open(struct records *records, const char *topic, int32_t partition,
                  struct wire_bytes bytes)
{
    *records = (struct records){.message = {.topic = topic, .partition = partition}, .rest = bytes};
    message_arena_init(&records->arena);
}

static void close_batch(struct records *records)
{
    if (records->reader != NULL) {
        wire_record_reader_close(records->reader);
        records->reader = NULL;
    }
    records->batch.data = NULL;
}

void records_close(struct records *records)
{
    close_batch(records);
    arena_free(&records->arena);
}

static const char *find_damage(const struct wire_batch *batch)
{
    if (batch->magic != 2) {
        return "a batch has an unknown format";
    }
    if (!wire_batch_crc_matches(batch)) {
        return "a batch has a wrong checksum";
    }
    if (batch->base_offset < 0 || batch->base_offset > BASE_OFFSET_MAX ||
        batch->last_offset_delta < 0) {
        return "a batch has impossible offsets";
    }
    return NULL;
}

bool records_next_batch(struct records *records)
{
    struct wire_batch batch;
    close_batch(records);
    if (records->error != NULL || records->rest.length <= 0 ||
        !wire_batch_read(&batch, records->rest.data, (size_t)records->rest.length) ||
        batch.data == NULL) {
        return false;
    }
    records->error = find_damage(&batch);
    if (records->error != NULL) {
        return false;
    }
    records->batch = batch;
    records->rest.data += batch.total_bytes;
    records->rest.length -= (int32_t)batch.total_bytes;
    return true;
}

bool records_next_in_batch(struct records *records)
{
    if (records->batch.data == NULL) {
        return false;
    }
    if (records->reader == NULL) {
        records->reader = wire_record_reader_open(&records->batch, SIZE_MAX / 2);
    }
    if (!wire_record_reader_next(records->reader, &records->record)) {
        records->error = wire_record_reader_error(records->reader);
        close_batch(records);
        return false;
    }
    records->offset = records->batch.base_offset + records->record.offset_delta;
    return true;
}

static struct message_bytes bytes_of(struct wire_bytes bytes)
{
    return bytes.length >= 0
               ? (struct message_bytes){bytes.length > 0 ? (const char *)bytes.data : "",
                                        (size_t)bytes.length}
               : (struct message_bytes){0};
}

void records_decode(struct records *records)
{
    struct wire_record record = records->record;
    struct message *message = &records->message;
    struct wire_header header;
    message->offset = records->offset;
    message->timestamp_ms = record.timestamp_ms;
    message->key = bytes_of(record.key);
    message->value = bytes_of(record.value);
    arena_reset(&records->arena);
    message->headers = arena_allocate_array(&records->arena, (size_t)record.header_count,
                                            sizeof *message->headers);
    message->header_count = 0;
    while (wire_header_take(&record.headers, &header)) {
        message->headers[message->header_count++] =
            (struct message_header){bytes_of(header.key), bytes_of(header.value)};
    }
}

bool records_next(struct records *records)
{
    while (wire_batch_is_control(&records->batch) || !records_next_in_batch(records)) {
        if (!records_next_batch(records)) {
            return false;
        }
    }
    records_decode(records);
    return true;
}

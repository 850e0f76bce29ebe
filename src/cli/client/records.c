/* SPDX-License-Identifier: Apache-2.0
 *
 * records.c -- see records.h.
 */
#include "cli/client/records.h"

#include "cli/client/partitions.h"
#include "wire/fetch.h"

void records_open(struct records *records, const char *topic, int32_t partition,
                  struct wire_bytes bytes)
{
    *records = (struct records){
        .message = {.topic = topic, .partition = partition}, .end_offset = -1, .rest = bytes};
    message_arena_init(&records->arena);
}

static void close_batch(struct records *records)
{
    if (records->reader != NULL) {
        wire_record_reader_close(records->reader);
        records->reader = NULL;
    }
}

void records_close(struct records *records)
{
    close_batch(records);
    arena_free(&records->arena);
}

/* A response may end inside a batch. */
static bool open_batch(struct records *records)
{
    struct wire_batch *batch = &records->batch;
    if (records->rest.length <= 0 ||
        !wire_batch_read(batch, records->rest.data, (size_t)records->rest.length) ||
        batch->data == NULL) {
        return false;
    }
    if (!wire_batch_crc_matches(batch)) {
        records->error = "a batch has a wrong checksum";
        return false;
    }
    records->rest.data += batch->total_bytes;
    records->rest.length -= (int32_t)batch->total_bytes;
    records->reader = wire_record_reader_open(batch, SIZE_MAX / 2);
    return true;
}

static struct message_bytes bytes_of(struct wire_bytes bytes)
{
    return bytes.length >= 0
               ? (struct message_bytes){bytes.length > 0 ? (const char *)bytes.data : "",
                                        (size_t)bytes.length}
               : (struct message_bytes){0};
}

void records_take_headers(struct wire_record record, struct message *message, struct arena *arena)
{
    struct wire_header header;
    message->headers =
        arena_allocate_array(arena, (size_t)record.header_count, sizeof *message->headers);
    message->header_count = 0;
    while (wire_header_take(&record.headers, &header)) {
        message->headers[message->header_count++] =
            (struct message_header){bytes_of(header.key), bytes_of(header.value)};
    }
}

bool records_next(struct records *records)
{
    const struct wire_batch *batch = &records->batch;
    struct wire_record record;
    while (records->error == NULL && (records->reader != NULL || open_batch(records))) {
        if (!wire_batch_is_control(batch) && wire_record_reader_next(records->reader, &record)) {
            records->message.offset = batch->base_offset + record.offset_delta;
            records->message.timestamp_ms = record.timestamp_ms;
            records->message.key = bytes_of(record.key);
            records->message.value = bytes_of(record.value);
            arena_reset(&records->arena);
            records_take_headers(record, &records->message, &records->arena);
            return true;
        }
        records->error = wire_record_reader_error(records->reader);
        if (records->error == NULL) {
            records->end_offset = batch->base_offset + batch->last_offset_delta + 1;
        }
        close_batch(records);
    }
    return false;
}

/* ---- Fetching ---- */

struct fetch {
    int64_t offset;
    int32_t bytes_max;
    struct wire_bytes bytes;
};

static bool request_records(struct admin_client *admin, struct admin_broker *leader,
                            struct admin_partition **partitions, int32_t count, void *context)
{
    (void)count;
    struct fetch *fetch = context;
    struct fetch_request_fetch_partition place;
    struct fetch_request_fetch_topic topic = {.topic = wire_string_from(partitions[0]->topic->name),
                                              .partitions = &place,
                                              .partitions_count = 1};
    struct fetch_request request;
    struct fetch_response response;
    fetch_request_fetch_partition_init(&place);
    place.partition = partitions[0]->index;
    place.fetch_offset = fetch->offset;
    place.partition_max_bytes = fetch->bytes_max;
    fetch_request_init(&request);
    request.topics = &topic;
    request.topics_count = 1;
    /* A client above its quota gets a response without partitions. */
    if (!ADMIN_CALL(admin, leader, fetch, &request, &response) ||
        !admin_expect(admin,
                      response.responses_count == 1 && response.responses->partitions_count == 1)) {
        return false;
    }
    const struct fetch_response_partition_data *data = response.responses->partitions;
    bool is_outside = data->error_code == WIRE_ERROR_OFFSET_OUT_OF_RANGE;
    partitions[0]->error = (int16_t)(is_outside ? WIRE_ERROR_NONE : data->error_code);
    fetch->bytes = (struct wire_bytes){data->records.data, is_outside ? 0 : data->records.length};
    return true;
}

bool records_fetch(struct admin_client *admin, struct admin_partition *partition, int64_t offset,
                   int32_t bytes_max, struct wire_bytes *bytes)
{
    struct fetch fetch = {.offset = offset, .bytes_max = bytes_max};
    partition->is_chosen = true;
    bool has_response = partitions_call_leaders(admin, request_records, &fetch);
    partition->is_chosen = false;
    *bytes = fetch.bytes;
    return has_response;
}

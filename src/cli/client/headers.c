/* SPDX-License-Identifier: Apache-2.0
 *
 * headers.c -- see headers.h.
 */
#include "cli/client/headers.h"

#include "cli/client/records.h"

#include <string.h>

#define CHECKED_HEADERS_MAX 100 /* the check takes quadratic time, so more are always fetched */

/* ---- From librdkafka ---- */

/* librdkafka searches by the whole key.  So it finds too few headers under a key that was cut off.
 */
static bool has_cut_key(const rd_kafka_headers_t *headers, const struct message *message)
{
    for (size_t i = 0; i < message->header_count; i++) {
        const char *key = message->headers[i].key.data;
        const void *value;
        size_t length;
        size_t earlier = 0;
        for (size_t j = 0; j < i; j++) {
            earlier += strcmp(message->headers[j].key.data, key) == 0;
        }
        if (rd_kafka_header_get(headers, earlier, key, &value, &length) !=
            RD_KAFKA_RESP_ERR_NO_ERROR) {
            return true;
        }
    }
    return false;
}

/* Returns false when the headers may not be whole. */
static bool take_consumed(const rd_kafka_message_t *consumed, struct message *message,
                          struct arena *arena)
{
    rd_kafka_headers_t *headers;
    rd_kafka_resp_err_t error = rd_kafka_message_headers(consumed, &headers);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR) {
        return error == RD_KAFKA_RESP_ERR__NOENT;
    }
    message->header_count = rd_kafka_header_cnt(headers);
    message->headers = arena_allocate_array(arena, message->header_count, sizeof *message->headers);
    for (size_t i = 0; i < message->header_count; i++) {
        const char *key;
        const void *value;
        size_t length;
        rd_kafka_header_get_all(headers, i, &key, &value, &length);
        message->headers[i] = (struct message_header){{key, strlen(key)}, {value, length}};
    }
    return message->header_count <= CHECKED_HEADERS_MAX && !has_cut_key(headers, message);
}

/* ---- From the leader ---- */

static void drop_batch(struct headers_source *source)
{
    if (source->reader != NULL) {
        wire_record_reader_close(source->reader);
        source->reader = NULL;
    }
}

void headers_source_free(struct headers_source *source)
{
    drop_batch(source);
    if (source->admin.options != NULL) {
        admin_free(&source->admin);
    }
}

/* Leaves the source without a reader when the batch of the message cannot be had. */
static void find_batch(struct headers_source *source, const struct message *message)
{
    const struct wire_string topic = wire_string_from(message->topic);
    struct admin_client *admin = &source->admin;
    struct admin_partition *partition = admin_find_partition(admin, topic, message->partition);
    if (source->reader != NULL && partition == source->partition &&
        message->offset >= source->next_offset &&
        message->offset - source->batch.base_offset <= source->batch.last_offset_delta) {
        return;
    }
    drop_batch(source);
    if (partition == NULL && admin_connect(admin)) {
        partition = admin_find_partition(admin, topic, message->partition);
    }
    struct wire_bytes bytes;
    source->partition = partition;
    source->next_offset = message->offset;
    if (partition != NULL && records_fetch(admin, partition, message->offset, 1, &bytes) &&
        bytes.length > 0 && wire_batch_read(&source->batch, bytes.data, (size_t)bytes.length) &&
        source->batch.data != NULL && wire_batch_crc_matches(&source->batch)) {
        source->reader = wire_record_reader_open(&source->batch, SIZE_MAX / 2);
    }
}

static bool take_fetched(struct headers_source *source, struct message *message,
                         struct arena *arena)
{
    struct wire_record record = {0};
    find_batch(source, message);
    do {
        if (source->reader == NULL || !wire_record_reader_next(source->reader, &record)) {
            drop_batch(source);
            return false;
        }
        source->next_offset = source->batch.base_offset + record.offset_delta + 1;
    } while (source->next_offset <= message->offset);
    if (source->next_offset - 1 != message->offset) {
        return false; /* compaction has removed the record */
    }
    records_take_headers(record, message, arena);
    return true;
}

bool headers_take(struct headers_source *source, const struct tool_options *options,
                  const rd_kafka_message_t *consumed, struct message *message, struct arena *arena)
{
    if (take_consumed(consumed, message, arena)) {
        return true;
    }
    if (source->admin.options == NULL) {
        admin_init(&source->admin, options);
    }
    return take_fetched(source, message, arena);
}

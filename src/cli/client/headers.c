/* SPDX-License-Identifier: Apache-2.0
 *
 * headers.c -- see headers.h.
 */
#include "cli/client/headers.h"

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

void headers_source_free(struct headers_source *source)
{
    log_cursor_close(&source->cursor);
    if (source->admin.options != NULL) {
        admin_free(&source->admin);
    }
}

/* Returns false when the cluster does not show the message's partition. */
static bool seek(struct headers_source *source, const struct message *message)
{
    const struct wire_string topic = wire_string_from(message->topic);
    struct admin_client *admin = &source->admin;
    struct log_cursor *cursor = &source->cursor;
    const struct admin_partition *partition =
        admin_find_partition(admin, topic, message->partition);
    if (partition == NULL && admin_connect(admin)) {
        partition = admin_find_partition(admin, topic, message->partition);
    }
    bool has_batch = cursor->state == LOG_CURSOR_READING && cursor->partition == partition &&
                     message->offset >= cursor->next_offset &&
                     message->offset < cursor->batch_end_offset;
    if (partition != NULL && !has_batch) {
        log_cursor_close(cursor);
        log_cursor_open(cursor, admin, partition, (struct offset_range){message->offset, INT64_MAX},
                        1);
    }
    return partition != NULL;
}

static bool take_fetched(struct headers_source *source, struct message *message)
{
    const struct message *fetched;
    if (!seek(source, message)) {
        return false;
    }
    do {
        fetched = log_cursor_next(&source->cursor);
    } while (fetched != NULL && fetched->offset < message->offset);
    if (fetched == NULL || fetched->offset != message->offset) {
        return false;
    }
    message->headers = fetched->headers;
    message->header_count = fetched->header_count;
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
    return take_fetched(source, message);
}

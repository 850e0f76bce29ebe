/* SPDX-License-Identifier: Apache-2.0
 *
 * record_range.c -- see record_range.h.
 */
#define _GNU_SOURCE
#include "admin/api/record_range.h"

#include "auth/base64.h"
#include "base/map.h"
#include "base/memory.h"
#include "wire/batch.h"
#include "wire/transaction_walk.h"

#include <stdlib.h>
#include <string.h>

#define BATCH_UNPACKED_BYTES_MAX (64u << 20)
#define HEADERS_MAX 32
#define OBJECT_BYTES 512 /* about the memory of a small JSON object */
#define UTF8_TAIL_MAX 3

bool record_budget_is_spent(const struct record_budget *budget)
{
    return budget->fetched_bytes <= 0 || budget->unpacked_bytes <= 0 || budget->kept_bytes <= 0;
}

bool record_range_is_complete(const struct record_range *range, const struct record_budget *budget)
{
    return range->next >= range->to || json_array_size(range->records) >= budget->limit;
}

/* ---- The filter ---- */

static bool is_equal(struct wire_bytes bytes, const char *text, size_t length)
{
    return bytes.length >= 0 && (size_t)bytes.length == length &&
           (length == 0 || memcmp(bytes.data, text, length) == 0);
}

static bool contains(struct wire_bytes bytes, const char *text)
{
    return bytes.length > 0 && memmem(bytes.data, (size_t)bytes.length, text, strlen(text)) != NULL;
}

static bool has_header(struct wire_bytes headers, const char *wanted)
{
    size_t name_length = strcspn(wanted, "=");
    const char *value = wanted[name_length] == '=' ? wanted + name_length + 1 : NULL;
    struct wire_header header;
    while (wire_header_take(&headers, &header)) {
        if (is_equal(header.key, wanted, name_length) &&
            (value == NULL || is_equal(header.value, value, strlen(value)))) {
            return true;
        }
    }
    return false;
}

static struct wire_bytes json_of(const struct decoded_part *part)
{
    return (struct wire_bytes){(const uint8_t *)part->json.data,
                               part->json.data != NULL ? (int32_t)part->json.length : -1};
}

/* A key that decodes to a string is also found without its quotes. */
static bool has_key(const struct wire_record *record, struct wire_bytes json, const char *key)
{
    size_t length = strlen(key);
    return is_equal(record->key, key, length) || is_equal(json, key, length) ||
           (json.length >= 2 && json.data[0] == '"' &&
            is_equal((struct wire_bytes){json.data + 1, json.length - 2}, key, length));
}

static bool passes(const struct record_filter *filter, const struct wire_record *record,
                   const struct decoded_part parts[WIRE_RECORD_PARTS])
{
    struct wire_bytes key = json_of(&parts[WIRE_RECORD_KEY]);
    return (filter->key == NULL || has_key(record, key, filter->key)) &&
           (filter->header == NULL || has_header(record->headers, filter->header)) &&
           (filter->contains == NULL || contains(record->key, filter->contains) ||
            contains(record->value, filter->contains) || contains(key, filter->contains) ||
            contains(json_of(&parts[WIRE_RECORD_VALUE]), filter->contains));
}

/* ---- Transactions ---- */

/* Follows the listed transactions through the batches, as a consumer does. */
/* Returns the field "transaction" for the records of the next batch, or NULL. */
static const char *judge_batch(struct transaction_walk *walk, const struct wire_batch *batch,
                               bool is_held_back)
{
    bool is_listed = transaction_walk_next(walk, batch);
    if (is_held_back) {
        return is_listed ? "open" : "held_back";
    }
    return is_listed ? "aborted" : wire_batch_is_transactional(batch) ? "committed" : NULL;
}

/* ---- Records as JSON ---- */

/* Returns the whole characters among the first bytes, or NULL when these are no readable UTF-8. */
static json_t *format_text(struct wire_bytes bytes, size_t shown)
{
    for (size_t i = 0; i < shown; i++) {
        uint8_t byte = bytes.data[i];
        if (byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r') {
            return NULL;
        }
    }
    for (int i = 0; i < UTF8_TAIL_MAX && shown > 0 && shown < (size_t)bytes.length &&
                    (bytes.data[shown] & 0xc0) == 0x80;
         i++) {
        shown--;
    }
    return json_stringn(shown > 0 ? (const char *)bytes.data : "", shown);
}

/* Shows at most *room bytes, and takes them from the room. */
static json_t *format_bytes(struct wire_bytes bytes, size_t *room, struct record_budget *budget)
{
    if (bytes.length < 0) {
        return json_null();
    }
    bool is_cut = (size_t)bytes.length > *room;
    size_t shown = is_cut ? *room : (size_t)bytes.length;
    *room -= shown;
    budget->kept_bytes -= (int64_t)shown + OBJECT_BYTES;
    json_t *text = format_text(bytes, shown);
    if (text != NULL) {
        return json_pack("{so si sb}", "text", text, "bytes", bytes.length, "cut", is_cut);
    }
    char *base64 = base64_encode(bytes.data, shown, memory_allocate(BASE64_TEXT_SIZE(shown)));
    json_t *binary =
        json_pack("{ss si sb}", "base64", base64, "bytes", bytes.length, "cut", is_cut);
    memory_free(base64);
    return binary;
}

static json_t *format_headers(const struct wire_record *record, struct record_budget *budget)
{
    json_t *headers = json_array();
    size_t room = budget->shown_bytes;
    struct wire_bytes rest = record->headers;
    struct wire_header header;
    for (int32_t i = 0; i < HEADERS_MAX && wire_header_take(&rest, &header); i++) {
        json_t *key = format_bytes(header.key, &room, budget);
        json_t *value = format_bytes(header.value, &room, budget);
        json_array_append_new(headers, json_pack("{so so}", "key", key, "value", value));
        budget->kept_bytes -= OBJECT_BYTES;
    }
    return headers;
}

static json_t *add_record(struct record_range *range, int64_t offset, int64_t time_ms)
{
    json_t *record = json_pack("{si sI sI}", "partition", range->partition, "offset",
                               (json_int_t)offset, "time_ms", (json_int_t)time_ms);
    json_array_append_new(range->records, record);
    range->next = offset + 1;
    return record;
}

static json_t *format_part(struct wire_bytes bytes, const struct decoded_part *part,
                           struct record_budget *budget)
{
    size_t room = budget->shown_bytes;
    json_t *shown = format_bytes(bytes, &room, budget);
    decoded_part_describe(part, shown);
    if (part->json.data != NULL) {
        room = budget->shown_bytes;
        json_object_set_new(shown, "decoded", format_bytes(json_of(part), &room, budget));
    }
    return shown;
}

static void describe_record(json_t *shown, const struct wire_record *record,
                            const struct decoded_part parts[WIRE_RECORD_PARTS],
                            struct record_budget *budget)
{
    json_object_set_new(shown, "key", format_part(record->key, &parts[WIRE_RECORD_KEY], budget));
    json_object_set_new(shown, "value",
                        format_part(record->value, &parts[WIRE_RECORD_VALUE], budget));
    json_object_set_new(shown, "headers", format_headers(record, budget));
    json_object_set_new(shown, "header_count", json_integer(record->header_count));
    budget->kept_bytes -= 2 * (int64_t)OBJECT_BYTES;
}

/* Adds the record if it passes the filter.  Returns false when the range or the budget ends here.
 */
static bool take_record(struct record_range *range, struct record_budget *budget,
                        const struct wire_record *record, int64_t offset, const char *transaction)
{
    const struct record_filter *filter = &budget->filter;
    struct record_decoder *decoder = budget->decoder;
    struct decoded_part parts[WIRE_RECORD_PARTS] = {0};
    size_t work = 0;
    if (decoder != NULL &&
        (filter->header == NULL || has_header(record->headers, filter->header))) {
        work += record_decoder_decode(decoder, record, WIRE_RECORD_KEY, &parts[WIRE_RECORD_KEY]);
        if (filter->key == NULL || has_key(record, json_of(&parts[WIRE_RECORD_KEY]), filter->key)) {
            work += record_decoder_decode(decoder, record, WIRE_RECORD_VALUE,
                                          &parts[WIRE_RECORD_VALUE]);
        }
    }
    if (passes(filter, record, parts)) {
        json_t *shown = add_record(range, offset, record->timestamp_ms);
        describe_record(shown, record, parts, budget);
        json_object_set_new(shown, "transaction", json_pack("s?", transaction));
    }
    memory_free(parts[WIRE_RECORD_KEY].json.data);
    memory_free(parts[WIRE_RECORD_VALUE].json.data);
    range->next = offset + 1;
    budget->unpacked_bytes -= (int64_t)work;
    /* A search would miss a record that the decoder has no room for, so the next request goes on.
     */
    if (decoder != NULL && decoder->count + WIRE_RECORD_PARTS > RECORD_DECODER_SCHEMAS_MAX &&
        (filter->key != NULL || filter->contains != NULL)) {
        budget->unpacked_bytes = 0;
    }
    return !record_range_is_complete(range, budget) && !record_budget_is_spent(budget);
}

/* Returns false when the range or the budget has ended the walk before the batch's end. */
static bool take_records(struct record_range *range, struct record_budget *budget,
                         const struct wire_batch *batch, int64_t end, const char *transaction)
{
    struct wire_record_reader *reader = wire_record_reader_open(batch, BATCH_UNPACKED_BYTES_MAX);
    struct wire_record record;
    bool has_room = true;
    while (has_room && wire_record_reader_next(reader, &record)) {
        int64_t offset = batch->base_offset + record.offset_delta;
        if (offset >= range->next && offset < end) {
            has_room = take_record(range, budget, &record, offset, transaction);
        }
    }
    const char *error = wire_record_reader_at_limit(reader)
                            ? "the batch unpacks to more than 64 MiB"
                            : wire_record_reader_error(reader);
    if (has_room && error != NULL && range->next < end) {
        json_object_set_new(add_record(range, range->next, batch->max_timestamp), "error",
                            json_string(error));
    }
    budget->unpacked_bytes -= (int64_t)wire_record_reader_bytes(reader);
    wire_record_reader_close(reader);
    return has_room;
}

void record_range_take(struct record_range *range, struct record_budget *budget,
                       struct record_batches batches)
{
    const struct wire_bytes bytes = batches.bytes;
    struct transaction_walk walk;
    transaction_walk_begin(&walk, batches.transactions, batches.transaction_count);
    struct wire_batch batch;
    size_t position = 0;
    while (!record_range_is_complete(range, budget) && !record_budget_is_spent(budget) &&
           wire_batch_read(&batch, bytes.data + position, (size_t)bytes.length - position) &&
           batch.data != NULL && batch.base_offset >= 0 &&
           batch.base_offset < INT64_MAX - INT32_MAX) {
        position += batch.total_bytes;
        const char *transaction = judge_batch(&walk, &batch, batches.is_held_back);
        int64_t end = batch.base_offset + batch.last_offset_delta + 1;
        end = end < range->to ? end : range->to;
        if (end > range->next && (wire_batch_is_control(&batch) ||
                                  take_records(range, budget, &batch, end, transaction))) {
            range->next = end;
        }
    }
    transaction_walk_end(&walk);
    budget->fetched_bytes -= bytes.length;
}

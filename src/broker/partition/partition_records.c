/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_records.c -- see partition_records.h.
 *
 * An unreadable batch would stop every consumer of the partition at its offset for good, and a
 * false timestamp in its header would let retention delete fresh records.  The checksum does not
 * help, because a faulty producer computes it over its own faulty bytes.  So the leader reads every
 * record once, as Apache Kafka does.  A batch that is too expensive to read is refused.
 */
#include "broker/partition/partition_records.h"

#include "base/assert.h"
#include "broker/partition/partition_state.h"
#include "broker/state/broker_shard.h"
#include "wire/produce.h"

/* Ordinary data grows by less than this factor when it is decompressed. */
#define ORDINARY_UNPACK_RATIO 16
/* Memory limit for the records of a batch that is being recompressed.  After this many bytes of one
 * request, its later batches keep the producer's compression. */
#define RECOMPRESS_BYTES_MAX (64u * 1024 * 1024)

typedef struct produce_response_batch_index_and_error_message record_error;

static struct produce_part *part_of(const struct produce_item *item)
{
    return container_of(item->head.part, struct produce_part, part);
}

static bool is_bound(const struct produce_item *item, enum topic_check check)
{
    return topic_check_binds(check, produce_item_writer(item));
}

static enum wire_error check_size(const struct topic_rules *rules, const struct produce_item *item,
                                  const char **message)
{
    /* A delay topic may have enlarged a batch that has passed this check before. */
    if (is_bound(item, TOPIC_CHECK_SIZE) && !item->has_valid_delays &&
        item->batch.total_bytes > rules->message_bytes_max) {
        *message = "The batch is larger than max.message.bytes of the topic.";
        return WIRE_ERROR_MESSAGE_TOO_LARGE;
    }
    return WIRE_ERROR_NONE;
}

/* ---- Reading ---- */

/* A broker builds its own batches from stored records.  A limit would block such a record for
 * good, for instance on its way to a dead-letter topic. */
static size_t unpacked_bytes_max(const struct produce_item *item)
{
    size_t ordinary_bytes = (size_t)ORDINARY_UNPACK_RATIO * item->batch.total_bytes;
    if (!is_bound(item, TOPIC_CHECK_SIZE)) {
        return SIZE_MAX;
    }
    return ordinary_bytes > PRODUCE_CHECKED_BYTES_MAX ? ordinary_bytes : PRODUCE_CHECKED_BYTES_MAX;
}

static enum wire_error summarize(const struct topic_rules *rules, struct produce_item *item,
                                 const char **message)
{
    struct produce_part *part = part_of(item);
    if (part->unpacked_bytes >= PRODUCE_CHECKED_BYTES_MAX) {
        /* Every client retries this error.  The first batch of a part is always read, so each
         * repetition of the request gets further. */
        *message = "The request has too much compressed data. Send this batch again.";
        return WIRE_ERROR_NOT_ENOUGH_REPLICAS;
    }
    enum wire_error error =
        wire_batch_summarize(&item->batch, unpacked_bytes_max(item), &item->summary, message);
    part->unpacked_bytes += item->summary.unpacked_bytes;
    if (error == WIRE_ERROR_MESSAGE_TOO_LARGE) {
        *message = "Decompressed, the batch exceeds 64 MiB and 16 times its size.";
    } else if (wire_batch_compression(&item->batch) != WIRE_COMPRESSION_NONE &&
               item->summary.largest_record_bytes > rules->record_bytes_max) {
        *message = "a decompressed record is larger than max.decompressed.message.bytes";
        error = WIRE_ERROR_INVALID_RECORD;
    }
    return error;
}

static enum wire_error recompress(const struct topic_rules *rules, struct produce_item *item,
                                  const char **message)
{
    size_t *repacked_bytes = &part_of(item)->repacked_bytes;
    require(item->recompressed == NULL && item->holder == NULL);
    if (rules->compression < 0 || wire_batch_compression(&item->batch) == rules->compression ||
        *repacked_bytes >= RECOMPRESS_BYTES_MAX) {
        return WIRE_ERROR_NONE;
    }
    struct buf *packed = wire_batch_recompress(
        &item->batch, (enum wire_compression)rules->compression, rules->compression_level,
        RECOMPRESS_BYTES_MAX, repacked_bytes, message);
    if (packed != NULL) { /* else, without a message, it stays as the producer compressed it */
        produce_item_replace_batch(item, packed);
    }
    return *message == NULL ? WIRE_ERROR_NONE : WIRE_ERROR_INVALID_RECORD;
}

enum wire_error partition_read_records(const struct partition *partition, struct produce_item *item,
                                       const char **message)
{
    const struct topic_rules *rules = &partition->rules;
    /* The cheap refusals come first. */
    enum wire_error error =
        partition_takes_over(partition) ? WIRE_ERROR_NONE : partition_leads(partition, &item->head);
    if (error == WIRE_ERROR_NONE && partition->knows_rules) {
        error = check_size(rules, item, message);
    }
    if (error == WIRE_ERROR_NONE && item->summary.record_count == 0) {
        error = summarize(rules, item, message);
    }
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    wire_batch_correct_time(&item->batch, item->data, &item->summary,
                            io_wall_ms(partition->shard->loop));
    return recompress(rules, item, message);
}

/* ---- Judging ---- */

/* Returns true when the time is within the topic's bounds.  Times before 1970 are negative. */
static bool is_in_bounds(const struct topic_rules *rules, int64_t timestamp_ms, int64_t now_ms)
{
    if (timestamp_ms == WIRE_NO_TIMESTAMP) {
        return true;
    }
    /* Unsigned: the distance of two times can be larger than the largest time. */
    uint64_t distance_ms = timestamp_ms > now_ms ? (uint64_t)timestamp_ms - (uint64_t)now_ms
                                                 : (uint64_t)now_ms - (uint64_t)timestamp_ms;
    return distance_ms <= (uint64_t)(timestamp_ms > now_ms ? rules->timestamp_after_max_ms
                                                           : rules->timestamp_before_max_ms);
}

static bool timestamps_are_in_bounds(const struct topic_rules *rules,
                                     const struct wire_record_summary *summary, int64_t now_ms)
{
    return is_in_bounds(rules, summary->latest_ms, now_ms) &&
           (summary->earliest_ms > summary->latest_ms ||
            is_in_bounds(rules, summary->earliest_ms, now_ms));
}

/* Returns the number of records without a key, and writes their positions unless errors is NULL. */
static int32_t find_null_keys(const struct produce_item *item, record_error *errors)
{
    struct wire_record record;
    int32_t count = 0;
    struct wire_record_reader *reader = wire_record_reader_open(&item->batch, SIZE_MAX);
    for (int32_t i = 0; wire_record_reader_next(reader, &record); i++) {
        if (record.key.length < 0 && errors != NULL) {
            produce_response_batch_index_and_error_message_init(&errors[count]);
            errors[count].batch_index = i;
        }
        count += record.key.length < 0;
    }
    wire_record_reader_close(reader);
    return count;
}

/* Tells a producer which records of the batch were at fault.  Without memory for the list, the
 * response has only the error of the batch. */
static void list_null_keys(struct produce_item *item)
{
    size_t count = (size_t)find_null_keys(item, NULL);
    item->record_errors =
        arena_allocate_array(&item->head.part->arena, count, sizeof(record_error));
    if (item->record_errors != NULL) {
        item->record_error_count = find_null_keys(item, item->record_errors);
    }
}

enum wire_error partition_check_records(const struct partition *partition,
                                        struct produce_item *item, const char **message)
{
    const struct topic_rules *rules = &partition->rules;
    enum wire_error error = check_size(rules, item, message);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (item->summary.has_null_key && is_bound(item, TOPIC_CHECK_KEYS) &&
        (item->needs_keys || rules->needs_keys)) {
        if (produce_item_writer(item) == TOPIC_WRITER_PRODUCER) {
            list_null_keys(item);
        }
        *message = "The topic is compacted, so every record needs a key.";
        return WIRE_ERROR_INVALID_RECORD;
    }
    if (is_bound(item, TOPIC_CHECK_TIMESTAMPS) && !rules->log_append_time &&
        !timestamps_are_in_bounds(rules, &item->summary, io_wall_ms(partition->shard->loop))) {
        *message = "A timestamp is outside what message.timestamp.before.max.ms and "
                   "message.timestamp.after.max.ms allow.";
        return WIRE_ERROR_INVALID_TIMESTAMP;
    }
    return WIRE_ERROR_NONE;
}

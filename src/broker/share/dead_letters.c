/* SPDX-License-Identifier: Apache-2.0
 *
 * dead_letters.c -- appends the records that a share group has given up to its dead-letter topic
 * (KIP-1191).
 *
 * A round reads records whose state ARCHIVING is saved, appends one batch with acks=all, and then
 * finishes them.  A new leader repeats the last round, so a letter may come twice; its headers name
 * the record.  While the topic refuses, the records stay unfinished.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "base/trace.h"
#include "broker/partition/appender.h"
#include "broker/partition/partition.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"

#include <inttypes.h>
#include <stdio.h>

/* As in Kafka, the prefix and a config of the topic stand in for the permission to write. */
#define TOPIC_PREFIX "dlq."
#define TOPIC_CONSENT "errors.deadletterqueue.group.enable"
#define HEADER_PREFIX "__dlq.errors."
/* Above the bytes that a letter adds to its record, but for the group's id. */
#define ADDED_BYTES 1024
#define ROUND_RANGES_MAX 256
#define ROUND_BYTES (1 << 20)
#define RETRY_MS 1000
#define OVERDUE_NS (30 * NS_PER_SECOND)

struct dead_letters {
    struct share_partition *share;
    struct record_read read;
    struct append append;
    struct wire_batch_writer batch;
    bool is_reading;
    bool is_cancelled; /* while it reads */
    bool copies_records;
    size_t bytes_max;    /* of a batch in the topic */
    int64_t next_offset; /* the ranges have their letters up to here */
    int64_t letter_count;
    uint32_t range_count;
    uint32_t place; /* in ranges */
    struct share_range ranges[ROUND_RANGES_MAX];
};

static void warn(const struct share_partition *share, const char *reason)
{
    struct broker_shard *shard = share->shard;
    const struct partition_spec *spec = partition_spec_of(share->partition);
    struct wire_string topic = share_configs_of(shard, share->group->id).dead_letter_topic;
    struct wire_string id = share->group->id;
    uint64_t source = line_limit_source(LINE_LIMIT_SOURCE, id.data, (size_t)id.length);
    uint64_t missed = 0;
    if (line_limit_allows_source(&shard->shares->lines, io_now_ns(shard->loop), source, &missed)) {
        trace_warn("dead letters of partition %s-%" PRIu32 " wait, because topic %.*s does not "
                   "take them: %s; share group %.*s",
                   spec->topic, spec->partition, topic.length, topic.data, reason, id.length,
                   id.data);
    }
}

/* reason NULL: the round has succeeded. */
static void end_round(struct dead_letters *round, const char *reason)
{
    struct share_partition *share = round->share;
    if (reason != NULL) {
        warn(share, reason);
        share->dead_letters_retry_ms = share->window.now_ms + RETRY_MS;
    }
    for (uint32_t i = 0; reason == NULL && i < round->range_count; i++) {
        struct share_span span = {round->ranges[i].first_offset, round->ranges[i].end_offset};
        span.end_offset =
            span.end_offset < round->next_offset ? span.end_offset : round->next_offset;
        if (span.first_offset < span.end_offset) {
            share_window_archive(&share->window, span);
        }
    }
    counter_add(&share->shard->stats.share.dead_letters,
                reason == NULL ? (uint64_t)round->letter_count : 0);
    share->dead_letters = NULL;
    memory_free(round);
    share_partition_mark_due(share);
}

static void appended(struct append *append, enum wire_error error)
{
    end_round(container_of(append, struct dead_letters, append),
              error != WIRE_ERROR_NONE ? wire_error_text(error) : NULL);
}

/* ---- Letters ---- */

static struct wire_header header_of(const char *name, const char *text, size_t length)
{
    return (struct wire_header){{(const uint8_t *)name, (int32_t)strlen(name)},
                                {(const uint8_t *)text, (int32_t)length}};
}

static struct wire_header number_header(const char *name, char text[24], int64_t number)
{
    return header_of(name, text, (size_t)snprintf(text, 24, "%" PRId64, number));
}

/* Ends the read before the offset when the batch is full. */
static void add_letter(struct dead_letters *round, int64_t offset, struct wire_record record)
{
    while (round->place < round->range_count && round->ranges[round->place].end_offset <= offset) {
        round->place++;
    }
    if (round->place == round->range_count || offset < round->ranges[round->place].first_offset) {
        return;
    }
    const struct share_range *range = &round->ranges[round->place];
    const struct partition_spec *spec = partition_spec_of(round->share->partition);
    struct wire_string id = round->share->group->id;
    size_t bytes = wire_writer_length(&round->batch.writer) + ADDED_BYTES + (size_t)id.length +
                   (size_t)(round->copies_records ? record.encoded : record.headers).length;
    if (round->letter_count > 0 && (bytes > round->bytes_max || bytes > ROUND_BYTES)) {
        round->read.end_offset = (uint64_t)offset;
        return;
    }
    if (!round->copies_records) {
        record.key = record.value = (struct wire_bytes){NULL, -1};
    }
    const char *message = range->is_rejected ? "Offset rejected by client."
                                             : "Offset delivery count exceeded the threshold.";
    char numbers[3][24];
    const struct wire_header headers[] = {
        header_of(HEADER_PREFIX "topic", spec->topic, strlen(spec->topic)),
        number_header(HEADER_PREFIX "partition", numbers[0], spec->partition),
        number_header(HEADER_PREFIX "offset", numbers[1], offset),
        header_of(HEADER_PREFIX "group", id.data, (size_t)id.length),
        number_header(HEADER_PREFIX "delivery.count", numbers[2], range->delivery_count),
        header_of(HEADER_PREFIX "message", message, strlen(message)),
    };
    wire_batch_writer_add_record(&round->batch, &record, headers,
                                 sizeof headers / sizeof headers[0]);
    round->letter_count++;
    round->next_offset = offset + 1;
}

static void visit(struct record_read *read, const struct wire_batch *batch,
                  const struct wire_record *record)
{
    struct dead_letters *round = container_of(read, struct dead_letters, read);
    if (!round->is_cancelled) {
        add_letter(round, batch->base_offset + record->offset_delta, *record);
    }
}

/* A batch that its producer has compressed wrongly gives letters with the broker's headers only. */
static void add_bare_letters(struct dead_letters *round)
{
    const struct wire_record nothing = {.key.length = -1, .value.length = -1};
    for (int64_t offset = round->next_offset;
         offset < (int64_t)round->read.offset && offset < (int64_t)round->read.end_offset;
         offset++) {
        add_letter(round, offset, nothing);
    }
}

static void read_ended(struct record_read *read, enum wire_error error)
{
    struct dead_letters *round = container_of(read, struct dead_letters, read);
    round->is_reading = false;
    if (!share_partition_end_read(round->share) || round->is_cancelled) {
        wire_batch_writer_drop(&round->batch);
        memory_free(round);
        return;
    }
    bool is_read = error == WIRE_ERROR_NONE || error == WIRE_ERROR_CORRUPT_MESSAGE;
    if (error == WIRE_ERROR_CORRUPT_MESSAGE) {
        add_bare_letters(round);
    }
    round->next_offset =
        (int64_t)(read->offset < read->end_offset ? read->offset : read->end_offset);
    if (!is_read || round->letter_count == 0) {
        wire_batch_writer_drop(&round->batch);
        end_round(round, is_read ? NULL : "their records cannot be read");
    } else if (wire_writer_length(&round->batch.writer) > round->bytes_max) {
        wire_batch_writer_drop(&round->batch);
        end_round(round, "raise its max.message.bytes");
    } else {
        round->append.batch = wire_batch_writer_finish(&round->batch);
        append_start(round->share->shard, &round->append);
    }
}

/* ---- Rounds ---- */

static const char *refusal_of(const struct cluster_topic *topic)
{
    if (topic == NULL) {
        return "create it";
    }
    if (strncmp(topic->name, TOPIC_PREFIX, strlen(TOPIC_PREFIX)) != 0) {
        return "choose a topic whose name begins with " TOPIC_PREFIX;
    }
    return topic_config_boolean(&topic->config, TOPIC_CONSENT) ? NULL
                                                               : "set its " TOPIC_CONSENT "=true";
}

static void start_round(struct dead_letters *round, const struct share_configs *configs)
{
    struct share_partition *share = round->share;
    struct broker_shard *shard = share->shard;
    const struct cluster_topic *topic =
        cluster_topic_find(shard->metadata, configs->dead_letter_topic.data,
                           (size_t)configs->dead_letter_topic.length);
    if (refusal_of(topic) != NULL) {
        end_round(round, refusal_of(topic));
        return;
    }
    round->copies_records = configs->copies_records;
    round->bytes_max = (size_t)topic->rules.message_bytes_max;
    round->next_offset = round->ranges[0].first_offset;
    round->append =
        (struct append){.topic_id = topic->id,
                        .partition = (int32_t)(partition_spec_of(share->partition)->partition %
                                               topic->partition_count),
                        .writer = TOPIC_WRITER_DEAD_LETTERS,
                        .done = appended};
    round->read = (struct record_read){
        .offset = (uint64_t)round->next_offset,
        .end_offset = (uint64_t)round->ranges[round->range_count - 1].end_offset,
        .bytes_max = ROUND_BYTES,
        .visit = visit,
        .done = read_ended};
    wire_batch_writer_begin(&round->batch, io_wall_ms(shard->loop));
    round->is_reading = true;
    share->read_count++;
    record_read_start(share->partition, &round->read);
}

/* Begins again with the present configs when a topic has taken nothing for a long time. */
static void watch(struct dead_letters *round)
{
    const struct leader_call *call = &round->append.call;
    if (!round->is_reading && io_now_ns(call->shard->loop) - call->started_ns >= OVERDUE_NS) {
        append_cancel(&round->append);
        end_round(round, wire_error_text(round->append.obstacle));
    }
}

void dead_letters_write(struct share_partition *share)
{
    struct share_window *window = &share->window;
    if (share->dead_letters != NULL) {
        watch(share->dead_letters);
        return;
    }
    if (window->counts.archiving == 0 || window->now_ms < share->dead_letters_retry_ms) {
        return;
    }
    const struct share_configs configs = share_configs_of(share->shard, share->group->id);
    if (!configs.rules.has_dead_letters) {
        int64_t before = window->counts.archiving;
        share_window_archive(window, (struct share_span){0, INT64_MAX});
        window->totals.dropped += before - window->counts.archiving;
        return;
    }
    struct dead_letters *round = memory_allocate_zeroed(sizeof *round);
    for (uint32_t i = 0; i < window->ranges.count && round->range_count < ROUND_RANGES_MAX; i++) {
        if (share_range_is_dead(window, &window->ranges.at[i])) {
            round->ranges[round->range_count++] = window->ranges.at[i];
        }
    }
    if (round->range_count == 0) {
        memory_free(round);
        return;
    }
    round->share = share;
    share->dead_letters = round;
    start_round(round, &configs);
}

void dead_letters_cancel(struct share_partition *share)
{
    struct dead_letters *round = share->dead_letters;
    share->dead_letters = NULL;
    if (round != NULL && round->is_reading) {
        round->is_cancelled = true;
    } else if (round != NULL) {
        append_cancel(&round->append);
        memory_free(round);
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * dead_letters.c -- appends the records that a share group has given up to its dead-letter topic
 * (KIP-1191).
 *
 * A round reads records whose state ARCHIVING is saved, appends one batch with acks=all, and then
 * finishes them.  A new leader repeats the last round, so a letter may come twice; its headers name
 * the record.  While the topic refuses, the records stay unfinished.  A record that cannot have a
 * letter now lets the others pass.
 *
 * A letter copies a record from one topic to another.  So before each round, the letters' author
 * (cluster/group_config.h) must have the rights of a client that made this copy itself.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "base/trace.h"
#include "broker/access/access.h"
#include "broker/partition/appender.h"
#include "broker/partition/partition.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"
#include "cluster/group_config.h"
#include "delay/due.h"
#include "share/letter.h"

#include <inttypes.h>
#include <stdio.h>

/* Above the bytes that a letter adds to its record, but for the group's id. */
#define ADDED_BYTES 1024
#define ROUND_BYTES (1 << 20)
/* Bounds the compression on the shard.  A larger copy needs a topic that takes it uncompressed. */
#define COPY_BYTES_MAX (16 << 20)
#define DETAIL_BYTES 768
#define RETRY_MS 1000
#define OVERDUE_NS (10 * NS_PER_SECOND)

struct dead_letters {
    struct share_partition *share;
    struct record_read read;
    struct append append;
    struct wire_batch_writer batch;
    struct wire_writer headers;
    enum wire_compression compression; /* of the last compressed record */
    bool is_reading;
    bool is_cancelled; /* while it reads */
    bool copies_records;
    bool needs_keys;
    bool stays_uncompressed; /* a letter exceeds record_bytes_max */
    bool (*is_left_out)(const struct wire_header *header);
    size_t record_bytes_max; /* the topic's max.decompressed.message.bytes */
    size_t bytes_max;        /* of a batch in the topic; a single letter may exceed it */
    uint32_t count;
    uint32_t place; /* the letters before have their outcomes */
    struct share_letter letters[];
};

static void report(struct share_partition *share, enum share_obstacle obstacle, const char *detail)
{
    const char *text = share_obstacle_text((int)obstacle);
    share->dead_letters_obstacle = obstacle;
    if (share_may_log(share, text)) {
        const struct partition_spec *spec = partition_spec_of(share->partition);
        struct wire_string id = share->group->id;
        struct wire_string topic = share_partition_configs(share).dead_letter_topic;
        trace_warn("dead letters of partition %s-%" PRIu32 " wait, because topic %.*s does not "
                   "take them: %s; share group %.*s",
                   spec->topic, spec->partition, topic.length, topic.data, detail, id.length,
                   id.data);
    }
}

static void pause_rounds(struct share_partition *share)
{
    share->dead_letters_retry_ms = share->window.now_ms + RETRY_MS;
}

/* Gives the letters up to round->place their outcomes. */
static void end_round(struct dead_letters *round)
{
    struct share_partition *share = round->share;
    share_window_archive(&share->window, round->letters, round->place);
    share->dead_letters_offset =
        round->letters[round->place > 0 ? round->place - 1 : 0].offset + (round->place > 0);
    share->dead_letters = NULL;
    memory_free(round);
    share_partition_mark_due(share);
}

/* Returns true for an obstacle of single records, which other letters pass. */
static bool may_last(enum share_obstacle obstacle, const struct dead_letters *round)
{
    return obstacle == SHARE_OBSTACLE_LETTER_TOO_LARGE ||
           (obstacle == SHARE_OBSTACLE_LETTER_NEEDS_KEY && round->needs_keys);
}

static void appended(struct append *append, enum wire_error error)
{
    struct dead_letters *round = container_of(append, struct dead_letters, append);
    if (error != WIRE_ERROR_NONE) {
        report(round->share, SHARE_OBSTACLE_LETTER_TOPIC_REFUSES, wire_error_text(error));
        pause_rounds(round->share);
        round->place = 0;
    } else if (!may_last(round->share->dead_letters_obstacle, round)) {
        round->share->dead_letters_obstacle = SHARE_OBSTACLE_NONE;
    }
    end_round(round);
}

/* ---- Letters ---- */

static struct wire_header header_of(const char *name, struct wire_string text)
{
    return (struct wire_header){{(const uint8_t *)name, (int32_t)strlen(name)},
                                {(const uint8_t *)text.data, text.length}};
}

static struct wire_header number_header(const char *name, char text[24], int64_t number)
{
    return header_of(name, (struct wire_string){text, snprintf(text, 24, "%" PRId64, number)});
}

static bool is_of_earlier_letter(const struct wire_header *header)
{
    size_t length = strlen(LETTER_HEADER_PREFIX);
    return header->key.length >= (int32_t)length &&
           memcmp(header->key.data, LETTER_HEADER_PREFIX, length) == 0;
}

/* A job's deliver-at is over.  Its deliver-after serves as the time until the retry. */
static bool is_unfit_for_delay(const struct wire_header *header)
{
    const struct wire_string name = {(const char *)header->key.data, header->key.length};
    int64_t delay_ms = 0;
    return is_of_earlier_letter(header) || wire_string_equal(name, DELAY_HEADER_AT) ||
           (wire_string_equal(name, DELAY_HEADER_AFTER) &&
            delay_parse_duration(header->value, &delay_ms) && delay_ms > DELAY_MS_MAX);
}

/* Each time header would beat the delay.ms of the dead-letter topic. */
static bool is_unfit_for_fixed_delay(const struct wire_header *header)
{
    return is_unfit_for_delay(header) || delay_header_is(header, DELAY_HEADER_AFTER);
}

/* Leaves the next record unfinished, and lets the others pass. */
static void postpone(struct dead_letters *round, enum share_obstacle obstacle, const char *detail)
{
    round->letters[round->place++].is_postponed = true;
    report(round->share, obstacle, detail);
}

static void write_letter(struct dead_letters *round, struct wire_record record, const char *copy)
{
    if (round->needs_keys && record.key.length < 0) {
        postpone(round, SHARE_OBSTACLE_LETTER_NEEDS_KEY,
                 "some have no key, so choose a topic that is not compacted");
        return;
    }
    struct share_letter *letter = &round->letters[round->place++];
    const struct partition_spec *spec = partition_spec_of(round->share->partition);
    const char *message = letter->is_rejected ? "Offset rejected by client."
                                              : "Offset delivery count exceeded the threshold.";
    char texts[5][24];
    const struct wire_header headers[] = {
        header_of(LETTER_HEADER_TOPIC, wire_string_from(spec->topic)),
        number_header(LETTER_HEADER_PARTITION, texts[0], spec->partition),
        number_header(LETTER_HEADER_OFFSET, texts[1], letter->offset),
        header_of(LETTER_HEADER_GROUP, round->share->group->id),
        number_header(LETTER_HEADER_DELIVERY_COUNT, texts[2], letter->delivery_count),
        header_of(LETTER_HEADER_MESSAGE, wire_string_from(message)),
        header_of(LETTER_HEADER_TOPIC_ID, wire_string_from(uuid_format(&spec->topic_id, texts[3]))),
        number_header(LETTER_HEADER_TIMESTAMP, texts[4], record.timestamp_ms),
        header_of(LETTER_HEADER_COPY, wire_string_from(copy)),
    };
    size_t position = wire_writer_length(&round->batch.writer);
    wire_record_remove_headers(&record, round->is_left_out, &round->headers);
    wire_batch_writer_add_record(&round->batch, &record, headers,
                                 sizeof headers / sizeof headers[0]);
    round->stays_uncompressed |=
        wire_writer_length(&round->batch.writer) - position > round->record_bytes_max;
    letter->outcome = SHARE_DEAD_LETTER;
}

static bool has_room(const struct dead_letters *round, size_t copied_bytes)
{
    size_t bytes = wire_writer_length(&round->batch.writer) + ADDED_BYTES +
                   (size_t)round->share->group->id.length + copied_bytes;
    return round->batch.record_count == 0 || (bytes <= round->bytes_max && bytes <= ROUND_BYTES);
}

static int64_t next_offset(const struct dead_letters *round)
{
    return round->place < round->count ? round->letters[round->place].offset : INT64_MAX;
}

/* The read has come to this offset without finding the records before it. */
static void pass_compacted(struct dead_letters *round, int64_t offset)
{
    while (next_offset(round) < offset) {
        round->letters[round->place++].outcome = SHARE_DROPPED_COMPACTION;
    }
}

static void visit(struct record_read *read, const struct wire_batch *batch,
                  const struct wire_record *found)
{
    struct dead_letters *round = container_of(read, struct dead_letters, read);
    struct wire_record record = *found;
    int64_t offset = batch->base_offset + record.offset_delta;
    pass_compacted(round, offset);
    if (round->is_cancelled || next_offset(round) != offset) {
        return;
    }
    size_t bytes = (size_t)(round->copies_records ? record.encoded : record.headers).length;
    if (!has_room(round, bytes)) {
        read->end_offset = (uint64_t)offset;
        return;
    }
    if (wire_batch_compression(batch) != WIRE_COMPRESSION_NONE && bytes <= COPY_BYTES_MAX) {
        round->compression = (enum wire_compression)wire_batch_compression(batch);
    }
    record.timestamp_ms =
        wire_batch_is_log_append_time(batch) ? batch->max_timestamp : record.timestamp_ms;
    if (bytes > COPY_BYTES_MAX && bytes > round->bytes_max) {
        postpone(round, SHARE_OBSTACLE_LETTER_TOO_LARGE,
                 "some exceed 16 MiB, so raise its max.message.bytes");
    } else if (round->copies_records) {
        write_letter(round, record, "record");
    } else {
        record.key = record.value = (struct wire_bytes){NULL, -1};
        write_letter(round, record, "headers");
    }
}

/* A batch that its producer has compressed wrongly gives letters with the broker's headers only. */
static void take_rest(struct dead_letters *round, enum wire_error error)
{
    int64_t end_offset = (int64_t)round->read.offset;
    if (error == WIRE_ERROR_NONE) {
        pass_compacted(round, end_offset);
    } else if (error == WIRE_ERROR_CORRUPT_MESSAGE) {
        while (next_offset(round) < end_offset && has_room(round, 0)) {
            write_letter(
                round,
                (struct wire_record){.timestamp_ms = -1, .key.length = -1, .value.length = -1},
                "nothing");
        }
    } else if (round->place == 0) {
        postpone(round, SHARE_OBSTACLE_UNREADABLE, "their records cannot be read");
    }
}

static void read_ended(struct record_read *read, enum wire_error error)
{
    struct dead_letters *round = container_of(read, struct dead_letters, read);
    round->is_reading = false;
    bool is_wanted = share_partition_end_read(round->share) && !round->is_cancelled;
    if (is_wanted) {
        take_rest(round, error);
    }
    wire_writer_free(&round->headers);
    if (is_wanted && round->batch.record_count > 0) {
        round->append.batch = wire_batch_writer_compress(
            &round->batch, round->stays_uncompressed ? WIRE_COMPRESSION_NONE : round->compression);
        append_start(round->share->shard, &round->append);
        return;
    }
    wire_batch_writer_drop(&round->batch);
    if (!is_wanted) {
        memory_free(round);
        return;
    }
    if (round->letters[0].is_postponed) {
        pause_rounds(round->share);
    }
    end_round(round);
}

/* ---- Rounds ---- */

static bool check_right(struct share_partition *share, enum acl_operation operation,
                        const char *topic)
{
    struct wire_string author =
        group_config_text(cluster_group_config(share->shard->metadata, share->group->id),
                          GROUP_CONFIG_DEAD_LETTER_AUTHOR);
    if (access_allows_author(share->shard, author, operation, wire_string_from(topic))) {
        return true;
    }
    char detail[DETAIL_BYTES];
    snprintf(detail, sizeof detail,
             "%.*s has configured them, and lacks %s on topic %s, so grant that, or name the "
             "dead-letter topic again as another user",
             author.length, author.data, acl_operation_name((int)operation), topic);
    report(share,
           operation == ACL_OPERATION_READ ? SHARE_OBSTACLE_LETTER_NEEDS_READ
                                           : SHARE_OBSTACLE_LETTER_NEEDS_WRITE,
           detail);
    return false;
}

/* Checks the way from the topic of the jobs to the dead-letter topic and all its delay targets.
 * Letters pass no schema validation, so the only validated target that may get their copies is the
 * topic that has taken these records before. */
static bool check_route(struct share_partition *share, const struct cluster_topic *topic,
                        bool copies_records)
{
    const struct partition_spec *spec = partition_spec_of(share->partition);
    bool is_allowed = check_right(share, ACL_OPERATION_READ, spec->topic) &&
                      check_right(share, ACL_OPERATION_WRITE, topic->name);
    struct cluster_delay_walk walk = {.topic = topic};
    while (is_allowed && cluster_delay_walk_next(share->shard->metadata, &walk)) {
        const struct cluster_topic *target = walk.topic;
        if (copies_records && target != NULL && !uuid_equal(&target->id, &spec->topic_id) &&
            (target->rules.validates_keys || target->rules.validates_values)) {
            report(share, SHARE_OBSTACLE_LETTER_TARGET_VALIDATES,
                   "it forwards to another topic that validates schemas, so choose another one");
            return false;
        }
        is_allowed = check_right(share, ACL_OPERATION_WRITE, walk.name);
    }
    return is_allowed;
}

/* As in Kafka, the topic shows by its name and a config that it takes letters. */
static bool check_topic(struct share_partition *share, struct wire_string name,
                        const struct cluster_topic *topic, bool copies_records)
{
    size_t length = strlen(LETTER_TOPIC_PREFIX);
    if (name.length < (int32_t)length || memcmp(name.data, LETTER_TOPIC_PREFIX, length) != 0) {
        report(share, SHARE_OBSTACLE_LETTER_TOPIC_PREFIX,
               "choose a topic whose name begins with " LETTER_TOPIC_PREFIX);
    } else if (topic == NULL) {
        report(share, SHARE_OBSTACLE_LETTER_TOPIC_MISSING, "create it");
    } else if (!topic_config_boolean(&topic->config, LETTER_TOPIC_CONSENT)) {
        report(share, SHARE_OBSTACLE_LETTER_TOPIC_CONSENT, "set its " LETTER_TOPIC_CONSENT "=true");
    } else if (check_route(share, topic, copies_records)) {
        return true;
    }
    pause_rounds(share);
    return false;
}

/* Returns NULL when no letter is due.  The rounds go through the window in a circle. */
static struct dead_letters *make_round(struct share_partition *share)
{
    struct share_letter letters[SHARE_LETTERS_MAX];
    uint32_t count = share_window_list_letters(&share->window, share->dead_letters_offset, letters);
    count = count > 0 ? count : share_window_list_letters(&share->window, 0, letters);
    if (count == 0) {
        return NULL;
    }
    struct dead_letters *round = memory_allocate(sizeof *round + count * sizeof letters[0]);
    *round = (struct dead_letters){.share = share, .count = count};
    memcpy(round->letters, letters, count * sizeof letters[0]);
    share->dead_letters = round;
    return round;
}

static void start_round(struct dead_letters *round, const struct cluster_topic *topic,
                        bool copies_records)
{
    struct share_partition *share = round->share;
    round->copies_records = copies_records;
    if (topic->rules.delays && !copies_records && share_may_log(share, "no copy")) {
        trace_warn("a delay topic forwards dead letters without key and value: "
                   "run flotilla queue redrive, then set "
                   "errors.deadletterqueue.copy.record.enable=true; share group %.*s",
                   share->group->id.length, share->group->id.data);
    }
    round->needs_keys = topic->rules.needs_keys ||
                        cluster_delay_limits(share->shard->metadata, &topic->id).needs_key;
    round->is_left_out = !topic->rules.delays        ? is_of_earlier_letter
                         : topic->rules.delay_ms > 0 ? is_unfit_for_fixed_delay
                                                     : is_unfit_for_delay;
    round->record_bytes_max = topic->rules.record_bytes_max;
    round->bytes_max = (size_t)topic->rules.message_bytes_max;
    round->append =
        (struct append){.topic_id = topic->id,
                        .partition = (int32_t)(partition_spec_of(share->partition)->partition %
                                               topic->partition_count),
                        .writer = TOPIC_WRITER_DEAD_LETTERS,
                        .done = appended};
    round->read =
        (struct record_read){.offset = (uint64_t)round->letters[0].offset,
                             .end_offset = (uint64_t)round->letters[round->count - 1].offset + 1,
                             .bytes_max = ROUND_BYTES,
                             .visit = visit,
                             .done = read_ended};
    wire_batch_writer_begin(&round->batch, data_age_stamp_ms(share->shard));
    wire_writer_init(&round->headers, 256);
    round->is_reading = true;
    share->read_count++;
    record_read_start(share->partition, &round->read);
}

/* A new round could repeat the letters, so only another topic ends an overdue append. */
static void watch(struct dead_letters *round, const struct cluster_topic *topic)
{
    const struct leader_call *call = &round->append.call;
    if (round->is_reading || io_now_ns(call->shard->loop) - call->started_ns < OVERDUE_NS) {
        return;
    }
    if (topic == NULL || !uuid_equal(&topic->id, &round->append.topic_id)) {
        dead_letters_cancel(round->share);
    } else {
        report(round->share, SHARE_OBSTACLE_LETTER_TOPIC_REFUSES,
               wire_error_text(round->append.obstacle));
    }
}

void dead_letters_write(struct share_partition *share)
{
    if (share_window_counts(&share->window).archiving == share_window_parked(&share->window)) {
        share->dead_letters_obstacle = SHARE_OBSTACLE_NONE;
        share->dead_letters_offset = 0;
        return;
    }
    const struct share_configs configs = share_partition_configs(share);
    struct wire_string name = configs.dead_letter_topic;
    const struct cluster_topic *topic =
        cluster_topic_find(share->shard->metadata, name.data, (size_t)name.length);
    if (share->dead_letters != NULL) {
        watch(share->dead_letters, topic);
        return;
    }
    bool writes = configs.rules.give_up == SHARE_GIVE_UP_WRITES_LETTER;
    bool may_begin = share->window.now_ms >= share->dead_letters_retry_ms &&
                     (writes ? check_topic(share, name, topic, configs.copies_records)
                             : configs.rules.give_up == SHARE_GIVE_UP_DROPS);
    struct dead_letters *round = may_begin ? make_round(share) : NULL;
    if (round != NULL && writes) {
        start_round(round, topic, configs.copies_records);
    } else if (round != NULL) {
        while (round->place < round->count) {
            round->letters[round->place++].outcome = SHARE_DROPPED_ATTEMPTS;
        }
        end_round(round);
    }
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

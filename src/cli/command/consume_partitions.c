/* SPDX-License-Identifier: Apache-2.0
 *
 * consume_partitions.c -- reads a range of each chosen partition, without a group.
 *
 * A command that exits reads up to the ends that the partitions had at its start.  The command
 * fails when a partition stops short of its end, so an export is either whole or reported.  A
 * command that follows goes on at the oldest record when retention has overtaken it.
 *
 * Committed records may lie behind an open transaction, so such a command waits for its end.  Only
 * --last takes the records before the transaction as the newest.
 */
#include "base/array.h"
#include "cli/client/partitions.h"
#include "cli/command/consumption.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define POLL_MS 200
#define FETCH_PAUSE_MS 1500 /* librdkafka pauses for a second when its queue was full */
#define NOTICE_MS ((int64_t)7 * POLL_MS) /* of silence, after which the user hears a reason */
#define NO_END INT64_MAX
#define WIDENING 8

struct range {
    const struct admin_partition *partition;
    struct offset_range log; /* at the start of the command; -1: unknown, as in the next field */
    int64_t stable_offset;
    rd_kafka_topic_t *topic;
    int64_t from;  /* an offset, or librdkafka's beginning or end */
    int64_t to;    /* the first offset that is not read */
    int64_t count; /* of messages read */
    int64_t newest_ms;
    bool is_running;
};

/* A candidate for --last. */
struct kept {
    rd_kafka_message_t *message;
    const struct range *range;
    int64_t time_ms; /* never falls within a partition, so sorting keeps the order of offsets */
};

struct reading {
    struct consumption *consumption;
    struct admin_client *admin;
    rd_kafka_t *client;
    rd_kafka_queue_t *queue;
    struct range *ranges; /* for each chosen partition */
    struct range *ranges_end;
    int32_t running_count;
    int64_t read_count;
    int64_t expected_count; /* 0: no progress is shown */
    bool keeps;             /* messages become candidates, and are not printed yet */
    struct kept *kept;
    size_t kept_count;
    size_t kept_capacity;
};

/* ---- The newest messages ---- */

static int compare_newest_first(const void *left, const void *right)
{
    const struct kept *first = left;
    const struct kept *second = right;
    if (first->time_ms != second->time_ms) {
        return first->time_ms > second->time_ms ? -1 : 1;
    }
    if (first->range != second->range) {
        return first->range > second->range ? -1 : 1;
    }
    return (first->message->offset < second->message->offset) -
           (first->message->offset > second->message->offset);
}

static void keep_newest(struct reading *reading, size_t count)
{
    if (reading->kept_count > 0) {
        qsort(reading->kept, reading->kept_count, sizeof *reading->kept, compare_newest_first);
    }
    while (reading->kept_count > count) {
        rd_kafka_message_destroy(reading->kept[--reading->kept_count].message);
    }
}

static void keep(struct reading *reading, struct range *range, rd_kafka_message_t *message)
{
    size_t wanted = (size_t)reading->consumption->last_count;
    int64_t time_ms = rd_kafka_message_timestamp(message, NULL);
    range->newest_ms = MAX(range->newest_ms, time_ms);
    array_reserve(reading->kept, reading->kept_capacity, reading->kept_count + 1);
    reading->kept[reading->kept_count++] = (struct kept){message, range, range->newest_ms};
    if (reading->kept_count >= 2 * wanted) {
        keep_newest(reading, wanted);
    }
}

/* ---- Reading the ranges ---- */

static bool start(struct reading *reading, struct range *range)
{
    const struct admin_partition *partition = range->partition;
    range->count = range->newest_ms = 0;
    if (range->from >= range->to) {
        return true;
    }
    /* Retention may have moved the start since it was measured. */
    bool is_at_start = range->from >= 0 && range->from == range->log.start;
    if (range->topic == NULL ||
        rd_kafka_consume_start_queue(range->topic, partition->index,
                                     is_at_start ? RD_KAFKA_OFFSET_BEGINNING : range->from,
                                     reading->queue) != 0) {
        return tool_refuse("%s-%d: %s", partition->topic->name, partition->index,
                           tool_error_text(rd_kafka_last_error()));
    }
    range->is_running = true;
    reading->running_count++;
    return true;
}

static void stop(struct reading *reading, struct range *range)
{
    if (range->is_running) {
        rd_kafka_consume_stop(range->topic, range->partition->index);
        range->is_running = false;
        reading->running_count--;
    }
}

static void report_error(const char *topic, const rd_kafka_message_t *message)
{
    const char *text =
        message->err > 0 ? tool_error_text(message->err) : rd_kafka_message_errstr(message);
    if (message->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET) {
        text = "records were deleted before they were read; the output is not complete";
    }
    tool_fail("%s-%d: %s", topic, message->partition, text);
}

/* Takes over a message, an end or an error.  Returns false after an error message. */
static bool take(struct reading *reading, rd_kafka_message_t *message)
{
    const char *topic = message->rkt != NULL ? rd_kafka_topic_name(message->rkt) : "";
    const struct admin_partition *partition =
        admin_find_partition(reading->admin, wire_string_from(topic), message->partition);
    int32_t position = partition_set_find(&reading->consumption->choice.partitions, partition);
    bool is_record = message->err == RD_KAFKA_RESP_ERR_NO_ERROR;
    if (position < 0 || (!is_record && message->err != RD_KAFKA_RESP_ERR__PARTITION_EOF)) {
        rd_kafka_poll(reading->client, 0); /* reports a refusal */
        report_error(topic, message);
        rd_kafka_message_destroy(message);
        return false;
    }
    struct range *range = &reading->ranges[position];
    bool is_in_range = is_record && range->is_running && message->offset < range->to;
    bool is_wanted = is_in_range && consume_wants(reading->consumption, message);
    if (message->offset + is_record >= range->to) {
        stop(reading, range);
    }
    range->count += is_wanted;
    if (is_wanted && reading->keeps) {
        keep(reading, range, message);
        return true;
    }
    bool is_good = !is_wanted || consume_print(reading->consumption, message);
    rd_kafka_message_destroy(message);
    if (is_in_range && reading->expected_count > 0 && ++reading->read_count % 256 == 0) {
        progress_show("%s of %s records", units_count(reading->read_count).text,
                      units_count(reading->expected_count).text);
    }
    return is_good;
}

/* Names the first partition that had an open transaction at the start, and is still being read if
 * that is demanded. */
static void report_transaction(const struct reading *reading, bool must_run, const char *result)
{
    for (struct range *range = reading->ranges; range < reading->ranges_end; range++) {
        if (partition_is_blocked(range->log, range->stable_offset) &&
            (!must_run || range->is_running)) {
            tool_fail("%s-%d: %s the open transaction at offset %lld; see flotilla transaction "
                      "list --blocking, or add --uncommitted",
                      range->partition->topic->name, range->partition->index, result,
                      (long long)range->stable_offset);
            return;
        }
    }
}

static void report_silence(const struct reading *reading)
{
    const struct range *range = reading->ranges;
    while (!range->is_running) {
        range++;
    }
    tool_fail("%s-%d: no record has come for %s, so the output is not complete; flotilla cluster "
              "health may say why",
              range->partition->topic->name, range->partition->index,
              units_duration(reading->consumption->options->timeout_ms).text);
}

/* Takes messages until all ends, the count, or an interrupt. */
static bool take_all(struct reading *reading)
{
    const struct consumption *consumption = reading->consumption;
    int64_t silent_ms = 0;
    while (reading->running_count > 0 && consumption->count_left != 0 &&
           !progress_is_interrupted()) {
        rd_kafka_message_t *message = rd_kafka_consume_queue(reading->queue, 0);
        if (message == NULL) {
            rd_kafka_poll(reading->client, 0); /* reports a refusal */
            if (!tool_output_is_good()) {
                return false;
            }
            message = rd_kafka_consume_queue(reading->queue, POLL_MS);
        }
        silent_ms = message == NULL ? silent_ms + POLL_MS : 0;
        if (message != NULL && !take(reading, message)) {
            return false;
        }
        if (consumption->exits && silent_ms == NOTICE_MS) {
            report_transaction(reading, true, "waiting for");
        }
        if (consumption->exits && silent_ms > consumption->options->timeout_ms + FETCH_PAUSE_MS) {
            report_silence(reading);
            return false;
        }
    }
    return true;
}

static bool read_ranges(struct reading *reading)
{
    bool is_good = true;
    for (struct range *range = reading->ranges; is_good && range < reading->ranges_end; range++) {
        is_good = start(reading, range);
    }
    is_good = is_good && take_all(reading);
    for (struct range *range = reading->ranges; range < reading->ranges_end; range++) {
        stop(reading, range);
    }
    return is_good;
}

/* Reads the newest messages of each partition.  Compaction, transactions and filters leave gaps
 * between offsets, so a range with too few messages is widened.  Returns false after an error
 * message. */
static bool find_last(struct reading *reading)
{
    int64_t wanted = reading->consumption->last_count;
    for (bool is_first = true; !progress_is_interrupted(); is_first = false) {
        bool is_widened = false;
        for (struct range *range = reading->ranges; range < reading->ranges_end; range++) {
            if (is_first || (range->count < wanted && range->from > range->log.start)) {
                int64_t span = is_first ? wanted : (range->to - range->from) * WIDENING;
                range->from = MAX(range->to - span, range->log.start);
                is_widened = true;
            }
        }
        if (!is_widened) {
            break;
        }
        keep_newest(reading, 0);
        if (!read_ranges(reading)) {
            return false;
        }
    }
    return true;
}

/* Prints the newest messages of all partitions together, and then follows unless the command exits.
 */
static bool read_last(struct reading *reading)
{
    struct consumption *consumption = reading->consumption;
    for (struct range *range = reading->ranges; range < reading->ranges_end; range++) {
        if (partition_is_blocked(range->log, range->stable_offset)) {
            range->to = MIN(range->to, range->stable_offset);
        }
    }
    report_transaction(reading, false, "newer records wait behind");
    reading->keeps = true;
    bool is_good = find_last(reading);
    reading->keeps = false;
    keep_newest(reading, (size_t)consumption->last_count);
    for (size_t i = reading->kept_count; i > 0 && is_good && consumption->count_left != 0; i--) {
        is_good = consume_print(consumption, reading->kept[i - 1].message);
    }
    keep_newest(reading, 0);
    memory_free(reading->kept);
    for (struct range *range = reading->ranges; range < reading->ranges_end; range++) {
        range->from = range->to;
        range->to = NO_END;
    }
    return is_good && (consumption->exits || read_ranges(reading));
}

/* ---- Finding the ranges ---- */

/* Progress would mix with messages that reach the terminal, through a pipe too. */
static bool writes_file(void)
{
    struct stat status;
    return fstat(STDOUT_FILENO, &status) == 0 && S_ISREG(status.st_mode);
}

/* Makes the ranges of a command that only follows. */
static void make_ranges(struct reading *reading)
{
    const struct partition_set *partitions = &reading->consumption->choice.partitions;
    bool begins_at_end = reading->consumption->start.kind == POSITION_BEFORE_END;
    reading->ranges =
        admin_allocate(reading->admin, (size_t)partitions->count, sizeof *reading->ranges);
    reading->ranges_end = reading->ranges + partitions->count;
    for (int32_t i = 0; i < partitions->count; i++) {
        reading->ranges[i] =
            (struct range){.partition = partitions->items[i],
                           .log = {-1, -1},
                           .stable_offset = -1,
                           .from = begins_at_end ? RD_KAFKA_OFFSET_END : RD_KAFKA_OFFSET_BEGINNING,
                           .to = NO_END};
    }
}

static bool find_ranges(struct reading *reading)
{
    const struct consumption *consumption = reading->consumption;
    const struct partition_set *partitions = &consumption->choice.partitions;
    struct admin_client *admin = reading->admin;
    bool has_end = consumption->exits || consumption->last_count > 0;
    struct targets starts;
    int64_t *stable_offsets = NULL;
    int64_t *until_offsets = NULL;
    make_ranges(reading);
    /* A command that only follows needs no offsets, and so waits for no missing leader. */
    if (!has_end && consumption->start.number == 0) {
        return true;
    }
    if (!choice_locate(admin, partitions, consumption->start, &starts)) {
        return false;
    }
    if (has_end && !consumption->reads_uncommitted &&
        !partitions_list_stable(admin, partitions, &stable_offsets)) {
        return false;
    }
    if (consumption->until_ms >= 0 &&
        !partitions_search_time(admin, partitions, starts.ranges, consumption->until_ms,
                                &until_offsets)) {
        return false;
    }
    bool shows_progress = consumption->exits && writes_file();
    for (int32_t i = 0; i < partitions->count; i++) {
        struct range *range = &reading->ranges[i];
        range->log = starts.ranges[i];
        range->stable_offset = stable_offsets != NULL ? stable_offsets[i] : -1;
        range->from = MIN(MAX(starts.offsets[i], range->log.start), range->log.end);
        if (has_end) {
            range->to = until_offsets != NULL ? until_offsets[i] : range->log.end;
        }
        reading->expected_count += shows_progress ? MAX(range->to - range->from, 0) : 0;
    }
    return true;
}

/* Without the request for metadata, librdkafka looks for the leaders up to a second later. */
static void open_topics(struct reading *reading)
{
    const rd_kafka_metadata_t *metadata;
    for (struct range *range = reading->ranges; range < reading->ranges_end; range++) {
        range->topic = rd_kafka_topic_new(reading->client, range->partition->topic->name, NULL);
    }
    if (rd_kafka_metadata(reading->client, 0, NULL, &metadata,
                          reading->consumption->options->reach_ms) == RD_KAFKA_RESP_ERR_NO_ERROR) {
        rd_kafka_metadata_destroy(metadata);
    }
}

int consume_partitions(struct consumption *consumption, struct admin_client *admin)
{
    /* clang-format off */
    const char *const set[] = {
        "enable.partition.eof", "true",
        "allow.auto.create.topics", "false",
        "check.crcs", "true",
        "isolation.level", consume_isolation(consumption),
        "auto.offset.reset", consumption->exits ? "error" : "earliest",
        "fetch.wait.max.ms", consumption->exits ? "10" : NULL,
        NULL};
    /* clang-format on */
    struct reading reading = {.consumption = consumption, .admin = admin};
    reading.client = find_ranges(&reading)
                         ? tool_client(consumption->options, RD_KAFKA_CONSUMER, set, NULL)
                         : NULL;
    if (reading.client == NULL) {
        return TOOL_FAILED;
    }
    open_topics(&reading);
    progress_catch_interrupts();
    reading.queue = rd_kafka_queue_new(reading.client);
    bool is_good = consumption->last_count > 0 ? read_last(&reading) : read_ranges(&reading);
    rd_kafka_queue_destroy(reading.queue);
    for (int32_t i = 0; i < consumption->choice.partitions.count; i++) {
        if (reading.ranges[i].topic != NULL) {
            rd_kafka_topic_destroy(reading.ranges[i].topic);
        }
    }
    rd_kafka_destroy(reading.client);
    return is_good ? TOOL_DONE : TOOL_FAILED;
}

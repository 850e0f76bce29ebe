/* SPDX-License-Identifier: Apache-2.0
 *
 * letters.c -- finds the job of a dead letter, and notices a letter that repeats an earlier one.
 */
#include "base/hash.h"
#include "delay/due.h"
#include "redrive/run.h"
#include "share/letter.h"

#define RECENT_BYTES_MAX (16 << 20) /* which the next run reads again */
/* For letters that name neither the topic's id nor the job's timestamp: */
#define CLOCK_SKEW_MS 60000
#define REPEAT_MS_MAX 600000

/* ---- Headers ---- */

static struct wire_string text_of(struct wire_bytes bytes)
{
    return wire_string_or_empty((struct wire_string){(const char *)bytes.data, bytes.length});
}

/* The broker's headers follow those of the job, which may have the same names. */
static struct wire_string header_of(const struct wire_record *record, const char *name)
{
    struct wire_string value = {"", 0};
    struct wire_bytes rest = record->headers;
    struct wire_header header;
    while (wire_header_take(&rest, &header)) {
        if (wire_string_equal(text_of(header.key), name)) {
            value = text_of(header.value);
        }
    }
    return value;
}

int64_t run_parse_number(struct wire_string text, int64_t max)
{
    int64_t number = 0;
    for (int32_t i = 0; i < text.length; i++) {
        int digit = text.data[i] - '0';
        if (digit < 0 || digit > 9 || number > (max - digit) / 10) {
            return -1;
        }
        number = number * 10 + digit;
    }
    return text.length > 0 ? number : -1;
}

static bool is_spent(const struct wire_header *header)
{
    const struct wire_string name = text_of(header->key);
    const struct wire_string start = {
        name.data, (int32_t)min_i64(name.length, (int32_t)strlen(LETTER_HEADER_PREFIX))};
    return wire_string_equal(start, LETTER_HEADER_PREFIX) ||
           wire_string_equal(name, DELAY_HEADER_AT) ||
           wire_string_equal(name, DELAY_HEADER_AFTER) ||
           wire_string_equal(name, DELAY_HEADER_ORIGIN);
}

static struct redrive_letter parse_letter(const struct run *run)
{
    const struct wire_record *record = &run->letter_reader.record;
    return (struct redrive_letter){
        .topic = run->letters->topic,
        .partition = run->letters->index,
        .offset = run->letter_reader.offset,
        .timestamp_ms = max_i64(record->timestamp_ms, -1),
        .job_topic = header_of(record, LETTER_HEADER_TOPIC),
        .job_partition =
            (int32_t)run_parse_number(header_of(record, LETTER_HEADER_PARTITION), INT32_MAX),
        .job_offset = run_parse_number(header_of(record, LETTER_HEADER_OFFSET), INT64_MAX - 1),
        .attempts = run_parse_number(header_of(record, LETTER_HEADER_DELIVERY_COUNT), INT16_MAX),
        .message = header_of(record, LETTER_HEADER_MESSAGE),
    };
}

/* ---- Recent letters ---- */

void run_forget_letters(struct run *run)
{
    map_free(&run->recent_by_hash);
    run->recent_first = run->recent_end;
}

/* Makes room for the present letter. */
static void forget_oldest(struct run *run)
{
    for (; run->recent_first < run->recent_end; run->recent_first++) {
        const struct run_recent *oldest = &run->recent[run->recent_first % RUN_RECENT_MAX];
        if (run->recent_end - run->recent_first < RUN_RECENT_MAX &&
            run->read_bytes - oldest->read_bytes <= RECENT_BYTES_MAX) {
            run->place.recent_offset = oldest->offset;
            return;
        }
        if (map_get(&run->recent_by_hash, oldest->hash) == oldest) {
            map_take(&run->recent_by_hash, oldest->hash);
        }
    }
    run->place.recent_offset = run->letter_reader.offset;
}

static uint64_t hash_part(struct wire_bytes part)
{
    return part.length > 0 ? hash_bytes(part.data, (size_t)part.length) : (uint64_t)part.length;
}

/* Returns whether the letter repeats a recent one.  All bytes count, so that a made-up letter
 * cannot displace a true one. */
static bool remember(struct run *run, const struct redrive_letter *letter)
{
    const struct wire_record *record = &run->letter_reader.record;
    const uint64_t parts[] = {hash_part(record->key), hash_part(record->value),
                              hash_part(record->headers)};
    struct run_recent *recent = &run->recent[run->recent_end++ % RUN_RECENT_MAX];
    *recent =
        (struct run_recent){hash_bytes(parts, sizeof parts), letter->offset, letter->timestamp_ms,
                            run->read_bytes - (uint64_t)record->encoded.length};
    const struct run_recent *earlier = map_put(&run->recent_by_hash, recent->hash, recent);
    return earlier != NULL && letter->job_offset >= 0 &&
           (header_of(record, LETTER_HEADER_TOPIC_ID).length > 0 ||
            letter->timestamp_ms - REPEAT_MS_MAX <= earlier->timestamp_ms);
}

/* ---- The job ---- */

static bool has_copy(const struct wire_record *letter)
{
    const struct wire_string copy = header_of(letter, LETTER_HEADER_COPY);
    return copy.length > 0 ? wire_string_equal(copy, "record")
                           : letter->key.length >= 0 || letter->value.length >= 0;
}

/* The id alone decides nothing.  A restored or mirrored topic has the job under another id, and a
 * log that has lost its end has other records under the same. */
static bool is_same_job(const struct wire_record *letter, struct wire_bytes copied_headers,
                        const struct run_partition *target, const struct wire_record *job)
{
    char text[UUID_TEXT_LENGTH + 1];
    const struct wire_string id = header_of(letter, LETTER_HEADER_TOPIC_ID);
    int64_t timestamp_ms = run_parse_number(header_of(letter, LETTER_HEADER_TIMESTAMP), INT64_MAX);
    bool has_headers = copied_headers.length > 0 ||
                       wire_string_equal(header_of(letter, LETTER_HEADER_COPY), "headers");
    if (has_headers && !wire_string_same(text_of(copied_headers), text_of(job->headers))) {
        return false;
    }
    if (timestamp_ms >= 0) {
        return job->timestamp_ms == timestamp_ms;
    }
    return id.length > 0 ? wire_string_equal(id, uuid_format(&target->topic_id, text))
                         : max_i64(job->timestamp_ms, 0) - CLOCK_SKEW_MS <= letter->timestamp_ms;
}

static bool leave_out(struct run *run, const struct redrive_letter *letter, const char *reason)
{
    run->host->leave_out(run->host->context, letter, reason);
    run->result->skipped++;
    return true;
}

static bool take_job(struct run *run, const struct redrive_letter *letter,
                     struct run_partition *target)
{
    struct run_reader *source = &run->letter_reader;
    struct wire_record job = source->record;
    wire_record_remove_headers(&job, is_spent, &run->letter_headers);
    if (!has_copy(&source->record)) {
        const struct wire_bytes copied_headers = job.headers;
        source = &run->job_reader;
        enum run_read read =
            run_read_record(run, source, target, letter->job_offset, letter->job_offset + 1);
        if (read == RUN_READ_FAILED) {
            return run_pass_failed(run, letter->offset);
        }
        if (read == RUN_READ_NONE) {
            return leave_out(run, letter,
                             "it has no copy of its record, and the topic has lost the record");
        }
        job = source->record;
        wire_record_remove_headers(&job, is_spent, &run->job_headers);
        if (!is_same_job(&run->letter_reader.record, copied_headers, target, &job)) {
            return leave_out(
                run, letter,
                "it has no copy of its record, and the topic has another record at that offset");
        }
    }
    if (!run->order->is_dry_run) {
        return run_add_job(run, target, &job,
                           (enum wire_compression)wire_batch_compression(&source->batch));
    }
    if (run->host->show != NULL) {
        run->host->show(run->host->context, letter, &job);
    }
    run->result->sent++;
    return true;
}

/* Any writer of the dead-letter topic can make up headers, so only the queue's topics count. */
bool run_take_letter(struct run *run)
{
    const struct wire_record *record = &run->letter_reader.record;
    forget_oldest(run);
    run->read_bytes += (uint64_t)record->encoded.length;
    if (!wire_string_equal(header_of(record, LETTER_HEADER_GROUP), run->order->queue)) {
        return true;
    }
    const struct redrive_letter letter = parse_letter(run);
    bool is_repeated = remember(run, &letter);
    if (letter.offset < run->place.offset) {
        return true;
    }
    if (is_repeated) {
        run->result->repeated++;
        return true;
    }
    struct run_topic *topic =
        map_get_bytes(&run->topics, letter.job_topic.data, (size_t)letter.job_topic.length);
    if (topic == NULL && !run_check_visible(run, letter.job_topic)) {
        return run_pass_failed(run, letter.offset);
    }
    if (run->topics.count == 0) {
        run_fail(run, WIRE_ERROR_RESOURCE_NOT_FOUND,
                 "the queue reads no topic: start a worker first");
        return run_pass_failed(run, letter.offset);
    }
    if (topic == NULL || letter.job_partition < 0 || letter.job_partition >= topic->count) {
        return leave_out(run, &letter, "the queue does not read its partition");
    }
    return take_job(run, &letter, &topic->partitions[letter.job_partition]);
}

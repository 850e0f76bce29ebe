/* SPDX-License-Identifier: Apache-2.0
 *
 * test_log_cursor.c -- reads every range of a log from a leader that withholds, damages or deletes
 * its records.  The test replaces the admin client's connections and its clock.
 */
#include "cli/client/log_cursor.h"
#include "cli/tool/units.h"
#include "wire/fetch.h"
#include "wire/list_offsets.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/param.h>

#include <cmocka.h>

#define TIMEOUT_MS 1000
#define PAUSE_MS 100
#define LOG_BYTES_MAX 1024
#define TIME_OF_START (-2)
#define CONTROL_BIT_POSITION 22
#define CONTROL_BIT 32
#define RECORD_COUNT_POSITION 60 /* of its lowest byte */

/* A character for each offset: a letter is the value of a record, # is a transaction marker, and
 * compaction has removed a dot. */
static const char values[] = "abc.d.#..e..fg#";
static const struct offset_range batches[] = {{0, 3},   {3, 6},   {6, 7},  {9, 10},
                                              {10, 12}, {12, 14}, {14, 15}};
/* One batch, a batch and a part of the next, and all batches. */
static const int32_t fetch_sizes[] = {1, 120, LOG_BYTES_MAX};

#define END ((int64_t)sizeof values - 1)
#define COUNT_OF(array) (sizeof(array) / sizeof *(array))

enum trouble {
    NO_TROUBLE,
    /* These may pass: */
    DOWNLOADING,
    THROTTLING,
    HALF_A_BATCH,
    EARLIER_BATCH,
    OLD_HIGH_WATERMARK,
    FALSE_OUT_OF_RANGE,
    ELECTION,
    LOST_CONNECTION,
    /* These end a cursor at once: */
    DENIED,
    WRONG_CHECKSUM,
    WRONG_RECORD_COUNT,
    TROUBLES
};

static struct leader {
    struct offset_range log;
    enum trouble trouble;
    int64_t troubled_from; /* the lowest fetch offset that meets the trouble */
    int period;            /* each so many fetches, one is served well; 0: none */
    bool may_lack_end;
    int fetch_count;
    int message_count; /* of the tool */
    int64_t now_ms;
} leader;

static const struct admin_topic jobs = {.name = "jobs"};
static const struct admin_partition partition = {.topic = &jobs, .leader = 1};
static const struct tool_options options = {.timeout_ms = TIMEOUT_MS};
static struct admin_broker brokers[] = {{.id = 1}};
static struct admin_client client = {.options = &options, .brokers = brokers, .broker_count = 1};

/* ---- The leader ---- */

static bool is_kept(const struct wire_record *record, void *context)
{
    (void)context;
    return *record->value.data != '.';
}

static int32_t write_batch(struct offset_range range, enum trouble trouble, uint8_t *data)
{
    struct wire_batch_writer writer;
    struct wire_batch batch;
    struct buf *rest = NULL;
    wire_batch_writer_begin(&writer, 1);
    for (int64_t offset = range.start; offset < range.end; offset++) {
        wire_batch_writer_add(&writer, NULL, -1, &values[offset], 1);
    }
    struct buf *whole = wire_batch_writer_finish(&writer);
    assert_true(wire_batch_read(&batch, whole->data, whole->length_bytes));
    if (wire_batch_filter(&batch, is_kept, NULL, &rest) == WIRE_BATCH_REST_NOTHING) {
        rest = wire_batch_empty(&batch);
    }
    const struct buf *stored = rest != NULL ? rest : whole;
    size_t length = stored->length_bytes;
    memcpy(data, stored->data, length);
    buf_release(whole);
    buf_release(rest);
    wire_batch_stamp(data, range.start, 0);
    data[CONTROL_BIT_POSITION] |= values[range.start] == '#' ? CONTROL_BIT : 0;
    if (trouble == WRONG_RECORD_COUNT) {
        data[RECORD_COUNT_POSITION]++;
    }
    wire_batch_write_crc(data, length);
    data[length - 1] ^= trouble == WRONG_CHECKSUM;
    return (int32_t)length;
}

/* Cuts the last batch off, as Apache Kafka does. */
static int32_t read_log(int64_t offset, int32_t bytes_max, enum trouble trouble, uint8_t *data)
{
    int32_t length = 0;
    for (size_t i = 0; i < COUNT_OF(batches); i++) {
        if (batches[i].end > offset && batches[i].end <= leader.log.end) {
            int32_t bytes = write_batch(batches[i], trouble, data + length);
            bytes_max = length == 0 ? MAX(bytes_max, bytes) : bytes_max;
            length += bytes;
        }
    }
    return MIN(length, bytes_max);
}

static bool serve_fetch(struct wire_cursor *body, int16_t version, struct wire_writer *writer)
{
    struct fetch_request request;
    assert_true(fetch_request_decode(&request, version, body));
    assert_true(request.min_bytes > 0);
    assert_in_range(request.max_wait_ms, 1, TIMEOUT_MS - 1);
    int64_t offset = request.topics->partitions->fetch_offset;
    leader.fetch_count++;
    bool is_spared = offset < leader.troubled_from ||
                     (leader.period > 0 && leader.fetch_count % leader.period == 0);
    enum trouble trouble = is_spared ? NO_TROUBLE : leader.trouble;

    uint8_t bytes[LOG_BYTES_MAX];
    struct fetch_response_partition_data data = {
        .high_watermark = leader.log.end, .preferred_read_replica = -1, .records.data = bytes};
    if (trouble == FALSE_OUT_OF_RANGE || offset < leader.log.start || offset > leader.log.end) {
        data.error_code = WIRE_ERROR_OFFSET_OUT_OF_RANGE;
    } else if (trouble == ELECTION) {
        data.error_code = WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
    } else if (trouble == DENIED) {
        data.error_code = WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
    } else if (trouble == OLD_HIGH_WATERMARK) {
        data.high_watermark = offset;
    } else if (trouble == EARLIER_BATCH) {
        data.records.length = read_log(0, 1, trouble, bytes);
    } else if (trouble == HALF_A_BATCH) {
        data.records.length = read_log(offset, 1, trouble, bytes) - 1;
    } else if (trouble != DOWNLOADING) {
        data.records.length =
            read_log(offset, request.topics->partitions->partition_max_bytes, trouble, bytes);
    }
    struct fetch_response_fetchable_topic_response row = {
        .topic = request.topics->topic, .partitions = &data, .partitions_count = 1};
    const struct fetch_response response = {.responses = &row,
                                            .responses_count = trouble != THROTTLING};
    fetch_response_encode(&response, version, writer);
    return trouble != LOST_CONNECTION;
}

static bool serve_offsets(struct wire_cursor *body, int16_t version, struct wire_writer *writer)
{
    struct list_offsets_request request;
    assert_true(list_offsets_request_decode(&request, version, body));
    bool wants_start = request.topics->partitions->timestamp == TIME_OF_START;
    struct list_offsets_response_list_offsets_partition_response result = {
        .offset = wants_start ? leader.log.start : leader.log.end};
    struct list_offsets_response_list_offsets_topic_response row = {
        .name = request.topics->name, .partitions = &result, .partitions_count = 1};
    const struct list_offsets_response response = {.topics = &row, .topics_count = 1};
    list_offsets_response_encode(&response, version, writer);
    return true;
}

/* ---- In place of the admin client ---- */

struct wire_writer *admin_begin_request(struct admin_client *admin)
{
    wire_writer_init(&admin->body, LOG_BYTES_MAX);
    return &admin->body;
}

static void drop_response(void)
{
    buf_release(client.response.frame);
    arena_free(&client.response.arena);
    client.response.frame = NULL;
}

bool admin_send(struct admin_client *admin, struct admin_broker *broker, int16_t type,
                int16_t version)
{
    (void)broker;
    struct kafka_response *response = &admin->response;
    struct wire_cursor body;
    struct wire_writer writer;
    drop_response();
    arena_init(&response->arena, SIZE_MAX / 2);
    wire_cursor_init(&body, admin->body.buf->data, wire_writer_length(&admin->body),
                     &response->arena);
    wire_writer_init(&writer, LOG_BYTES_MAX);
    bool is_served = (type == FETCH_TYPE ? serve_fetch : serve_offsets)(&body, version, &writer);
    response->frame = buf_reference(writer.buf);
    wire_cursor_init(&response->cursor, writer.buf->data, wire_writer_length(&writer),
                     &response->arena);
    wire_writer_free(&writer);
    wire_writer_free(&admin->body);
    return is_served;
}

bool admin_receive(struct admin_client *admin, struct admin_broker *broker, int16_t type)
{
    (void)broker;
    (void)type;
    return admin->response.frame != NULL;
}

bool admin_exchange(struct admin_client *admin, struct admin_broker *broker, int16_t type,
                    int16_t version)
{
    return admin_send(admin, broker, type, version);
}

bool admin_refresh(struct admin_client *admin, int64_t deadline_ms)
{
    (void)admin;
    leader.now_ms += PAUSE_MS;
    return leader.now_ms < deadline_ms;
}

int64_t units_monotonic_ms(void)
{
    return leader.now_ms;
}

const struct admin_partition *admin_find_partition(const struct admin_client *admin,
                                                   struct wire_string topic, int32_t index)
{
    (void)admin;
    return wire_string_equal(topic, jobs.name) && index == partition.index ? &partition : NULL;
}

const char *admin_copy_string(struct admin_client *admin, struct wire_string text)
{
    return admin_allocate(admin, (size_t)text.length + 1, 1);
}

void *admin_allocate(struct admin_client *admin, size_t count, size_t size)
{
    (void)admin;
    fail_msg("a cursor leaves %zu bytes in the client", count * size);
    return NULL;
}

bool admin_expect(struct admin_client *admin, bool is_readable)
{
    (void)admin;
    assert_true(is_readable);
    return true;
}

int16_t admin_take_error(struct admin_client *admin, int16_t error, struct wire_string message)
{
    (void)admin;
    (void)message;
    return error;
}

const char *admin_error_text(int16_t error)
{
    return wire_error_text((enum wire_error)error);
}

int tool_fail(const char *format, ...)
{
    (void)format;
    leader.message_count++;
    return TOOL_FAILED;
}

/* ---- Tests ---- */

static int64_t next_record(int64_t offset)
{
    return offset + (int64_t)strspn(&values[offset], ".#");
}

/* Reads to the cursor's end, and demands exactly the records below its next offset.  Returns that
 * offset. */
static int64_t read_range(struct offset_range range, int32_t fetch_bytes,
                          enum log_cursor_state state)
{
    struct log_cursor cursor;
    int64_t offset = range.start;
    log_cursor_open(&cursor, &client, &partition, range, fetch_bytes);
    cursor.may_lack_end = leader.may_lack_end;
    for (const struct message *message; (message = log_cursor_next(&cursor)) != NULL; offset++) {
        struct offset_range log;
        assert_true(partition_list_range(&client, &partition, &log)); /* replaces the response */
        offset = next_record(offset);
        assert_int_equal(message->offset, offset);
        assert_int_equal(*message->value.data, values[offset]);
        assert_int_equal(cursor.next_offset, offset + 1);
    }
    assert_null(log_cursor_next(&cursor));
    log_cursor_close(&cursor);
    drop_response();
    assert_int_equal(cursor.state, state);
    assert_in_range(cursor.next_offset, offset, next_record(offset));
    assert_int_equal(leader.message_count, state == LOG_CURSOR_FAILED);
    return cursor.next_offset;
}

/* The waits of a long range add up to more than the timeout. */
static void every_range_is_complete_after_trouble_that_passes(void **state)
{
    (void)state;
    for (enum trouble trouble = NO_TROUBLE; trouble < DENIED; trouble++) {
        for (int64_t start = 0; start <= END; start++) {
            for (int64_t end = start; end <= END; end++) {
                for (size_t i = 0; i < COUNT_OF(fetch_sizes); i++) {
                    leader = (struct leader){.log = {0, END}, .trouble = trouble, .period = 4};
                    assert_int_equal(read_range((struct offset_range){start, end}, fetch_sizes[i],
                                                LOG_CURSOR_COMPLETE),
                                     end);
                }
            }
        }
    }
}

static void trouble_that_lasts_is_a_failure(void **state)
{
    (void)state;
    for (enum trouble trouble = DOWNLOADING; trouble < TROUBLES; trouble++) {
        for (size_t i = 1; i < COUNT_OF(batches) - 1; i++) {
            leader = (struct leader){
                .log = {0, END}, .trouble = trouble, .troubled_from = batches[i - 1].end};
            read_range((struct offset_range){0, END}, 1, LOG_CURSOR_FAILED);
            assert_int_equal(leader.now_ms, trouble < DENIED ? TIMEOUT_MS : 0);
        }
    }
}

static void only_lasting_empty_responses_show_a_compacted_end(void **state)
{
    (void)state;
    const struct offset_range log = {0, END};
    for (enum trouble trouble = DOWNLOADING; trouble < TROUBLES; trouble++) {
        leader = (struct leader){.log = log, .trouble = trouble, .may_lack_end = true};
        leader.troubled_from = trouble == DOWNLOADING ? END - 1 : batches[0].end;
        read_range(log, 1, trouble == DOWNLOADING ? LOG_CURSOR_COMPLETE : LOG_CURSOR_FAILED);
    }
    leader = (struct leader){.log = log, .trouble = DOWNLOADING, .period = 3, .may_lack_end = true};
    read_range(log, 1, LOG_CURSOR_COMPLETE);
}

static void offsets_below_the_start_of_the_log_are_deleted(void **state)
{
    (void)state;
    for (int64_t log_start = 0; log_start <= END; log_start++) {
        for (int64_t start = 0; start < END; start++) {
            leader = (struct leader){.log = {log_start, END}};
            read_range((struct offset_range){start, END}, 1,
                       start < log_start ? LOG_CURSOR_DELETED : LOG_CURSOR_COMPLETE);
        }
    }
}

static void offsets_behind_a_truncated_log_are_deleted(void **state)
{
    (void)state;
    for (size_t i = 0; i < COUNT_OF(batches) - 1; i++) {
        for (int64_t start = 0; start < END; start++) {
            leader = (struct leader){.log = {0, batches[i].end}};
            assert_int_equal(read_range((struct offset_range){start, END}, 1, LOG_CURSOR_DELETED),
                             MAX(start, leader.log.end));
        }
    }
}

static void the_walk_by_batches_shows_markers_and_empty_batches(void **state)
{
    (void)state;
    struct log_cursor cursor;
    leader = (struct leader){.log = {0, END}};
    log_cursor_open(&cursor, &client, &partition, leader.log, LOG_BYTES_MAX);
    for (size_t i = 0; i < COUNT_OF(batches); i++) {
        int64_t first = batches[i].start + (int64_t)strspn(&values[batches[i].start], ".");
        assert_true(log_cursor_next_batch(&cursor));
        assert_int_equal(cursor.records.batch.base_offset, batches[i].start);
        assert_int_equal(cursor.batch_end_offset, batches[i].end);
        assert_int_equal(log_cursor_next_in_batch(&cursor), first < batches[i].end);
    }
    assert_false(log_cursor_next_batch(&cursor));
    assert_int_equal(cursor.state, LOG_CURSOR_COMPLETE);
    assert_int_equal(leader.fetch_count, 1);
    log_cursor_close(&cursor);
    drop_response();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_range_is_complete_after_trouble_that_passes),
        cmocka_unit_test(trouble_that_lasts_is_a_failure),
        cmocka_unit_test(only_lasting_empty_responses_show_a_compacted_end),
        cmocka_unit_test(offsets_below_the_start_of_the_log_are_deleted),
        cmocka_unit_test(offsets_behind_a_truncated_log_are_deleted),
        cmocka_unit_test(the_walk_by_batches_shows_markers_and_empty_batches),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

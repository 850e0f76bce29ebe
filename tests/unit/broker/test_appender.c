/* SPDX-License-Identifier: Apache-2.0
 *
 * test_appender.c -- tests the broker's own appends and its reads of single records.
 */
#include "broker/partition/appender.h"
#include "broker/partition/record_read.h"
#include "broker_fixture.h"
#include "fake_group.h"
#include "loop_turn.h"
#include "wire/append_batch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define FIRST_PRODUCER_ID 500

struct bench {
    struct fixture fixture;
    const struct cluster_topic *topic;
    struct replica_group *group;
    struct append append;
    bool is_done;
    enum wire_error error;
    struct record_read read;
    char seen[64];
    int64_t producer_id;
    int16_t producer_epoch;
};

static void open_bench(struct bench *bench, const char *const *config)
{
    *bench = (struct bench){0};
    fixture_open(&bench->fixture);
    bench->fixture.shard.producer_ids.next = FIRST_PRODUCER_ID;
    bench->fixture.shard.producer_ids.end = FIRST_PRODUCER_ID + 10;
    bench->topic = fixture_add_topic(&bench->fixture, "orders", 1, config);
    bench->group = fixture_group(&bench->fixture, "orders", 0);
}

static void appended(struct append *append, enum wire_error error)
{
    struct bench *bench = container_of(append, struct bench, append);
    bench->is_done = true;
    bench->error = error;
}

/* Makes a record without a key of each letter, with the header h=1. */
static struct buf *batch_of(const char *letters)
{
    const struct wire_header header = {{(const uint8_t *)"h", 1}, {(const uint8_t *)"1", 1}};
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, 1000);
    for (const char *letter = letters; *letter != '\0'; letter++) {
        const struct wire_record record = {.key = {NULL, -1},
                                           .value = {(const uint8_t *)letter, 1}};
        wire_batch_writer_add_record(&writer, &record, &header, 1);
    }
    return wire_batch_writer_finish(&writer);
}

static void start(struct bench *bench, struct buf *batch, enum topic_writer writer)
{
    bench->is_done = false;
    bench->append = (struct append){
        .topic_id = bench->topic->id, .batch = batch, .writer = writer, .done = appended};
    append_start(&bench->fixture.shard, &bench->append);
    assert_false(bench->is_done);
}

static enum wire_error finish(struct bench *bench)
{
    while (!bench->is_done) {
        loop_turn(bench->fixture.shard.loop);
        fake_group_commit_all(bench->group);
    }
    return bench->error;
}

static void turn_until_end(struct bench *bench, uint64_t end_offset)
{
    while (fake_group_end(bench->group) < end_offset) {
        loop_turn(bench->fixture.shard.loop);
        assert_false(bench->is_done);
    }
}

static void see(struct record_read *read, const struct wire_batch *batch,
                const struct wire_record *record)
{
    struct bench *bench = container_of(read, struct bench, read);
    struct wire_bytes headers = record->headers;
    struct wire_header header;
    assert_true(wire_header_take(&headers, &header));
    assert_memory_equal(header.key.data, "h", 1);
    assert_memory_equal(header.value.data, "1", 1);
    assert_false(wire_header_take(&headers, &header));
    bench->seen[strlen(bench->seen)] = (char)record->value.data[0];
    bench->producer_id = batch->producer_id;
    bench->producer_epoch = batch->producer_epoch;
}

static void read_done(struct record_read *read, enum wire_error error)
{
    container_of(read, struct bench, read)->error = error;
}

static const char *read_range(struct bench *bench, uint64_t offset, uint64_t end_offset)
{
    memset(bench->seen, 0, sizeof bench->seen);
    bench->read = (struct record_read){.offset = offset,
                                       .end_offset = end_offset,
                                       .bytes_max = 1 << 20,
                                       .visit = see,
                                       .done = read_done};
    record_read_start(
        partition_find(&bench->fixture.shard, bench->topic->partitions[0].raft_group_id),
        &bench->read);
    return bench->seen;
}

static void a_batch_outlasts_a_leader_and_is_done_when_committed(void **state)
{
    (void)state;
    struct bench bench;
    open_bench(&bench, NULL);
    start(&bench, batch_of("ab"), TOPIC_WRITER_DEAD_LETTERS);
    turn_until_end(&bench, 2);
    fake_group_follow(bench.group, 2, FIXTURE_TERM + 1);
    fake_group_lead(bench.group, FIXTURE_TERM + 2);
    turn_until_end(&bench, 2);
    assert_int_equal(finish(&bench), WIRE_ERROR_NONE);
    assert_string_equal(read_range(&bench, 0, UINT64_MAX), "ab");

    start(&bench, batch_of("c"), TOPIC_WRITER_DEAD_LETTERS);
    assert_int_equal(finish(&bench), WIRE_ERROR_NONE);
    assert_string_equal(read_range(&bench, 0, UINT64_MAX), "abc");
    assert_int_equal(bench.producer_id, FIRST_PRODUCER_ID);
    assert_int_equal(bench.producer_epoch, 2);

    bench.fixture.shard.producer_ids.skipped_to = FIRST_PRODUCER_ID + 1;
    start(&bench, batch_of("d"), TOPIC_WRITER_DEAD_LETTERS);
    assert_int_equal(finish(&bench), WIRE_ERROR_NONE);
    assert_string_equal(read_range(&bench, 0, UINT64_MAX), "abcd");
    assert_int_equal(bench.producer_id, FIRST_PRODUCER_ID + 1);
    fixture_close(&bench.fixture);
}

static void the_repeat_of_an_owner_is_appended_once(void **state)
{
    (void)state;
    struct bench bench;
    open_bench(&bench, NULL);
    const int16_t epochs[] = {3, 3, 2};
    for (size_t i = 0; i < 3; i++) {
        bench.is_done = false;
        bench.append = (struct append){.topic_id = bench.topic->id,
                                       .batch = batch_of("ab"),
                                       .has_producer = true,
                                       .producer = {9, epochs[i]},
                                       .done = appended};
        append_start(&bench.fixture.shard, &bench.append);
        assert_int_equal(finish(&bench),
                         i < 2 ? WIRE_ERROR_NONE : WIRE_ERROR_INVALID_PRODUCER_EPOCH);
    }
    assert_int_equal(fake_group_end(bench.group), 2);
    fixture_close(&bench.fixture);
}

static void the_rules_of_the_topic_bind_dead_letters_but_not_due_records(void **state)
{
    (void)state;
    static const struct {
        const char *config[3];
        enum wire_error error;
    } rows[] = {
        {{"max.message.bytes", "10"}, WIRE_ERROR_NONE},
        {{"cleanup.policy", "compact"}, WIRE_ERROR_INVALID_RECORD},
        {{"message.timestamp.before.max.ms", "1"}, WIRE_ERROR_INVALID_TIMESTAMP},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct bench bench;
        open_bench(&bench, rows[i].config);
        start(&bench, batch_of("a"), TOPIC_WRITER_DEAD_LETTERS);
        assert_int_equal(finish(&bench), rows[i].error);
        start(&bench, batch_of("b"), TOPIC_WRITER_DELAY);
        assert_int_equal(finish(&bench), WIRE_ERROR_NONE);
        assert_string_equal(read_range(&bench, 0, UINT64_MAX),
                            rows[i].error == WIRE_ERROR_NONE ? "ab" : "b");
        fixture_close(&bench.fixture);
    }
}

static void a_missing_partition_ends_an_append_and_a_cancelled_one_is_silent(void **state)
{
    (void)state;
    struct bench bench;
    open_bench(&bench, NULL);
    start(&bench, batch_of("a"), TOPIC_WRITER_DEAD_LETTERS);
    bench.append.partition = 1;
    assert_int_equal(finish(&bench), WIRE_ERROR_UNKNOWN_TOPIC_ID);
    append_cancel(&bench.append);

    start(&bench, batch_of("a"), TOPIC_WRITER_DEAD_LETTERS);
    turn_until_end(&bench, 1);
    append_cancel(&bench.append);
    fake_group_commit_all(bench.group);
    for (int i = 0; i < 4; i++) {
        loop_turn(bench.fixture.shard.loop);
    }
    assert_false(bench.is_done);
    fixture_close(&bench.fixture);
}

static void single_records_are_read_from_compressed_batches(void **state)
{
    (void)state;
    struct bench bench;
    open_bench(&bench, (const char *const[]){"compression.type", "zstd", NULL});
    start(&bench, batch_of("abc"), TOPIC_WRITER_DEAD_LETTERS);
    assert_int_equal(finish(&bench), WIRE_ERROR_NONE);
    start(&bench, batch_of("de"), TOPIC_WRITER_DEAD_LETTERS);
    turn_until_end(&bench, 5);
    assert_string_equal(read_range(&bench, 1, 5), "bc"); /* the rest is not committed */
    assert_int_equal(bench.read.offset, 3);
    assert_int_equal(finish(&bench), WIRE_ERROR_NONE);
    assert_string_equal(read_range(&bench, 1, 2), "b");
    assert_int_equal(bench.read.offset, 2);
    assert_string_equal(read_range(&bench, 2, 4), "cd");
    fake_group_drop_before(bench.group, 3);
    assert_string_equal(read_range(&bench, 2, 4), "");
    assert_int_equal(bench.error, WIRE_ERROR_OFFSET_OUT_OF_RANGE);
    fixture_close(&bench.fixture);
}

#define DENSE_RECORDS 6 /* of half a turn's budget each */

struct dense_read {
    struct record_read read;
    int32_t visited;
    bool is_estimated;
    bool is_done;
    enum wire_error error;
};

static void count_dense(struct record_read *read, const struct wire_batch *batch,
                        const struct wire_record *record)
{
    assert_int_equal(batch->base_offset + record->offset_delta,
                     container_of(read, struct dense_read, read)->visited++);
}

static void estimate_dense(struct record_read *read, const struct wire_batch *batch)
{
    container_of(read, struct dense_read, read)->is_estimated =
        batch->record_count == DENSE_RECORDS;
}

static void end_dense(struct record_read *read, enum wire_error error)
{
    container_of(read, struct dense_read, read)->is_done = true;
    container_of(read, struct dense_read, read)->error = error;
}

static void reads_share_a_budget_for_decompression_in_each_turn(void **state)
{
    (void)state;
    struct bench bench;
    struct dense_read reads[4];
    open_bench(&bench, NULL);
    start(&bench,
          batch_make(&(struct batch_spec){.record_count = DENSE_RECORDS,
                                          .value_bytes = RECORD_READ_TURN_BYTES / 2,
                                          .is_compressed = true}),
          TOPIC_WRITER_DELAY);
    assert_int_equal(finish(&bench), WIRE_ERROR_NONE);
    for (size_t i = 0; i < 4; i++) {
        reads[i] = (struct dense_read){.read = {.end_offset = DENSE_RECORDS,
                                                .visit = count_dense,
                                                .estimate = i == 3 ? estimate_dense : NULL,
                                                .done = end_dense}};
        record_read_start(
            partition_find(&bench.fixture.shard, bench.topic->partitions[0].raft_group_id),
            &reads[i].read);
        assert_int_equal(reads[i].visited, i == 0 ? 1 : 0);
    }
    assert_true(reads[3].is_estimated && reads[3].is_done);
    while (!reads[1].is_done) {
        int32_t before = reads[0].visited + reads[1].visited;
        record_read_service.end_turn(&bench.fixture.shard);
        assert_in_range(reads[0].visited + reads[1].visited - before, 1, 2);
    }
    assert_int_equal(reads[0].visited + reads[1].visited, 2 * DENSE_RECORDS);
    assert_int_equal(reads[1].error, WIRE_ERROR_NONE);
    assert_false(reads[2].is_done);
    fixture_close(&bench.fixture);
    assert_int_equal(reads[2].error, WIRE_ERROR_KAFKA_STORAGE_ERROR);
}

static void a_damaged_message_is_refused(void **state)
{
    (void)state;
    struct bench bench;
    open_bench(&bench, NULL);
    struct buf *batch = batch_of("a");
    const struct append_batch_request message = {
        .raft_group_id = (int64_t)bench.topic->partitions[0].raft_group_id,
        .batch = {batch->data, (int32_t)batch->length_bytes}};
    struct wire_writer writer;
    wire_writer_init(&writer, 128);
    append_batch_request_encode(&message, 0, &writer);
    struct buf *body = wire_writer_take(&writer);
    struct broker_shard *shard = &bench.fixture.shard;
    assert_false(
        appender_serve(shard, 2, (struct buf_slice){body, body->data, body->length_bytes - 1}));
    body->data[body->length_bytes - 1] ^= 1;
    assert_false(
        appender_serve(shard, 2, (struct buf_slice){body, body->data, body->length_bytes}));
    assert_int_equal(fake_group_end(bench.group), 0);
    buf_release(body);
    buf_release(batch);
    fixture_close(&bench.fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_batch_outlasts_a_leader_and_is_done_when_committed),
        cmocka_unit_test(the_repeat_of_an_owner_is_appended_once),
        cmocka_unit_test(the_rules_of_the_topic_bind_dead_letters_but_not_due_records),
        cmocka_unit_test(a_missing_partition_ends_an_append_and_a_cancelled_one_is_silent),
        cmocka_unit_test(single_records_are_read_from_compressed_batches),
        cmocka_unit_test(reads_share_a_budget_for_decompression_in_each_turn),
        cmocka_unit_test(a_damaged_message_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * test_schema_validation.c -- tests Produce to topics that demand schema ids, over a registry and a
 * clock that the test plays.
 */
#include "broker/remote/registry_call.h"
#include "broker/validation/subject_cache.h"
#include "broker_fixture.h"
#include "cluster/feature.h"
#include "cluster/plan.h"
#include "fake_group.h"
#include "registry/registry.h"
#include "wire/produce.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define VERSION 12
#define VALUES "confluent.value.schema.validation"
#define KEYS "confluent.key.schema.validation"
#define INVALID WIRE_ERROR_INVALID_RECORD
#define RETRY WIRE_ERROR_NOT_ENOUGH_REPLICAS

static struct fixture fixture;

/* ---- The clock and the registry ---- */

/* The clock stands still between skips.  It is so far ahead of the loop that no timer expires. */
#define CLOCK_BEGIN_NS (1ull << 60)
static uint64_t skipped_ns;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
uint64_t __wrap_io_now_ns(const struct io_loop *loop);
uint64_t __wrap_io_now_ns(const struct io_loop *loop)
{
    (void)loop;
    return CLOCK_BEGIN_NS + skipped_ns;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static struct {
    void (*done)(void *context, const struct call_registry_response *response); /* NULL: no call */
    void *context;
    struct wire_string subject;
    int32_t after_number;
} asked;

void registry_call(struct broker_shard *shard, const struct call_registry_request *request,
                   void (*done)(void *context, const struct call_registry_response *response),
                   void *context)
{
    (void)shard;
    assert_null(asked.done);
    assert_true(request->action == REGISTRY_LIST_VERSIONS && request->filter == REGISTRY_LIVE);
    asked.done = done;
    asked.context = context;
    asked.subject = request->subject;
    asked.after_number = request->after_number;
}

static void respond(const struct call_registry_response *response)
{
    void (*done)(void *context, const struct call_registry_response *response) = asked.done;
    assert_non_null(done);
    asked.done = NULL;
    done(asked.context, response);
}

/* ids: one digit for each version.  A GUID is sixteen times that digit. */
static void list_page(const char *ids, bool has_more)
{
    struct call_registry_response_entry entries[10] = {0};
    int32_t count = (int32_t)strlen(ids);
    for (int32_t i = 0; i < count; i++) {
        entries[i].id = ids[i] - '0';
        memset(entries[i].guid.bytes, ids[i], sizeof entries[i].guid.bytes);
    }
    respond(
        &(struct call_registry_response){.code = count > 0 ? REGISTRY_OK : REGISTRY_UNKNOWN_SUBJECT,
                                         .has_more = has_more,
                                         .after_number = count,
                                         .entries = entries,
                                         .entries_count = count});
}

static void list(const char *ids)
{
    list_page(ids, false);
}

static void fail_call(void)
{
    respond(&(struct call_registry_response){.error_code = WIRE_ERROR_COORDINATOR_NOT_AVAILABLE});
}

/* ---- Batches ---- */

/* A digit is an id, '-' is null, 'x' is text, and 's' is too short for an id. */
static struct wire_bytes part_of(char sign, uint8_t room[8])
{
    memcpy(room, sign == 'x' ? "no id.." : "\0\0\0\0?{}", 8);
    room[4] = sign == 's' ? 1 : (uint8_t)(sign - '0');
    return (struct wire_bytes){room, sign == '-' ? -1 : sign == 's' ? 4 : 7};
}

/* Each string has a sign for each record, or is NULL.  guids: in the header of the value. */
static struct buf *batch_of(const char *keys, const char *values, const char *guids)
{
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, 1000);
    for (size_t i = 0; values[i] != '\0'; i++) {
        uint8_t key[8];
        uint8_t value[8];
        uint8_t guid[WIRE_SCHEMA_GUID_BYTES] = {WIRE_SCHEMA_GUID};
        bool has_guid = guids != NULL && guids[i] != '-';
        memset(guid + 1, has_guid ? guids[i] : 0, sizeof guid - 1);
        const struct wire_header headers[] = {
            {{(const uint8_t *)"trace", 5}, {guid, sizeof guid}},
            {{(const uint8_t *)"__value_schema_id", 17}, {guid, sizeof guid}}};
        const struct wire_record record = {.key = part_of(keys != NULL ? keys[i] : 'x', key),
                                           .value = part_of(values[i], value)};
        wire_batch_writer_add_record(&writer, &record, headers, has_guid ? 2 : 1);
    }
    return wire_batch_writer_finish(&writer);
}

static struct buf *compressed(struct buf *plain)
{
    struct wire_batch batch;
    const char *reason = NULL;
    assert_true(wire_batch_read(&batch, plain->data, plain->length_bytes));
    struct buf *packed =
        wire_batch_recompress(&batch, WIRE_COMPRESSION_LZ4, 1, SIZE_MAX, &(size_t){0}, &reason);
    assert_non_null(packed);
    buf_release(plain);
    return packed;
}

/* Sends the batches to the partitions from 0 on, and releases them. */
static void send_all(struct exchange *exchange, const char *topic, struct buf **batches,
                     int32_t count)
{
    struct produce_request_partition_produce_data partitions[2] = {0};
    struct produce_request_topic_produce_data data = {.name = wire_string_from(topic),
                                                      .partition_data = partitions,
                                                      .partition_data_count = count};
    struct produce_request body = {.transactional_id = wire_string_from(NULL),
                                   .acks = -1,
                                   .timeout_ms = 300000,
                                   .topic_data = &data,
                                   .topic_data_count = 1};
    for (int32_t i = 0; i < count; i++) {
        partitions[i].index = i;
        partitions[i].records.data = batches[i]->data;
        partitions[i].records.length = (int32_t)batches[i]->length_bytes;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    produce_request_encode(&body, VERSION, &writer);
    for (int32_t i = 0; i < count; i++) {
        buf_release(batches[i]);
    }
    exchange_run(exchange, &fixture.shard, PRODUCE_TYPE, VERSION, &writer);
}

static void send_batch(struct exchange *exchange, const char *topic, struct buf *batch)
{
    send_all(exchange, topic, &batch, 1);
}

static void send_values(struct exchange *exchange, const char *values)
{
    send_batch(exchange, "t", batch_of(NULL, values, NULL));
}

static struct produce_response_partition_produce_response *results(struct exchange *exchange,
                                                                   const char *topic)
{
    struct produce_response response;
    fake_group_commit_all(fixture_group(&fixture, topic, 0));
    struct wire_cursor cursor = exchange_answer(exchange);
    assert_true(produce_response_decode(&response, VERSION, &cursor));
    return response.responses[0].partition_responses;
}

/* faults: the positions of the records at fault, as digits.  Returns the batch's offset. */
static int64_t expect_in(struct exchange *exchange, const char *topic, enum wire_error error,
                         const char *faults)
{
    struct produce_response_partition_produce_response result = *results(exchange, topic);
    assert_int_equal(result.error_code, error);
    assert_int_equal(result.record_errors_count, strlen(faults));
    for (int32_t i = 0; i < result.record_errors_count; i++) {
        assert_int_equal(result.record_errors[i].batch_index, faults[i] - '0');
    }
    exchange_free(exchange);
    return result.base_offset;
}

static int64_t expect(struct exchange *exchange, enum wire_error error, const char *faults)
{
    return expect_in(exchange, "t", error, faults);
}

static void passes_at_once(const char *values)
{
    struct exchange exchange;
    send_values(&exchange, values);
    expect(&exchange, WIRE_ERROR_NONE, "");
}

static void fill_cache(const char *ids)
{
    struct exchange exchange;
    send_values(&exchange, ids);
    list(ids);
    expect(&exchange, WIRE_ERROR_NONE, "");
}

static int open_topic(void **state)
{
    (void)state;
    skipped_ns = 0;
    asked.done = NULL;
    fixture_open(&fixture);
    fixture_add_topic(&fixture, "t", 2, (const char *[]){VALUES, "true", NULL});
    return 0;
}

static int close_topic(void **state)
{
    (void)state;
    assert_null(asked.done);
    fixture_close(&fixture);
    return 0;
}

/* ---- Tests ---- */

static void records_at_fault_are_named_in_any_kind_of_batch(void **state)
{
    (void)state;
    static const struct {
        const char *keys, *values, *guids, *faults;
    } rows[] = {
        {"111", "111", NULL, ""},       {"1111", "1-21", NULL, ""},
        {"111", "119", NULL, "2"},      {"1111", "1x1s", NULL, "13"},
        {"111", "101", NULL, "1"},      {"111", "x19", "2-3", ""},
        {"111", "111", "--9", "2"},     {"111", "1-1", "-9-", ""},
        {"111111", "123456", NULL, ""}, {"111111", "123459", NULL, "5"},
        {"1191x", "11111", NULL, "24"}, {"191", "119", NULL, "12"},
        {"xx", "11", "11", "01"},       {"1111", "xxx1", "2229", "3"},
        {"111", "xxx", "22-", "2"},
    };
    fixture_add_topic(&fixture, "both", 1, (const char *[]){KEYS, "true", VALUES, "true", NULL});
    fixture_add_topic(
        &fixture, "compact", 1,
        (const char *[]){KEYS, "true", VALUES, "true", "cleanup.policy", "compact", NULL});
    fixture_add_topic(
        &fixture, "packs", 1,
        (const char *[]){KEYS, "true", VALUES, "true", "compression.type", "zstd", NULL});
    const char *const topics[] = {"both", "compact", "packs"};
    for (size_t i = 0; i < 6 * sizeof rows / sizeof rows[0]; i++) {
        struct exchange exchange;
        struct buf *batch = batch_of(rows[i / 6].keys, rows[i / 6].values, rows[i / 6].guids);
        const char *faults = rows[i / 6].faults;
        send_batch(&exchange, topics[i % 3], i % 2 == 0 ? batch : compressed(batch));
        while (asked.done != NULL) {
            list(asked.subject.data[asked.subject.length - 1] == 'y' ? "1" : "654321");
        }
        expect_in(&exchange, topics[i % 3], *faults != '\0' ? INVALID : WIRE_ERROR_NONE, faults);
    }
}

static void records_without_ids_need_no_registry(void **state)
{
    (void)state;
    struct exchange exchange;
    passes_at_once("--");
    send_values(&exchange, "-x");
    expect(&exchange, INVALID, "1");
    fixture_add_topic(&fixture, "free", 1, (const char *[]){VALUES, "false", NULL});
    send_batch(&exchange, "free", batch_of("9x", "x9", NULL));
    expect_in(&exchange, "free", WIRE_ERROR_NONE, "");
    assert_null(fixture.shard.subjects);
}

static void batches_wait_in_order_for_all_pages(void **state)
{
    (void)state;
    struct exchange first;
    struct exchange second;
    send_values(&first, "12");
    send_values(&second, "-");
    assert_true(wire_string_equal(asked.subject, "t-value"));
    list_page("1", true);
    assert_int_equal(asked.after_number, 1);
    assert_int_equal(fake_group_end(fixture_group(&fixture, "t", 0)), 0);
    list("2");
    assert_int_equal(expect(&first, WIRE_ERROR_NONE, ""), 0);
    assert_int_equal(expect(&second, WIRE_ERROR_NONE, ""), 2);
}

static void only_a_listing_after_the_arrival_refuses_an_id(void **state)
{
    (void)state;
    struct exchange early;
    struct exchange late;
    fill_cache("1");
    send_values(&early, "2");
    send_values(&late, "2"); /* 2 is registered while the answer to the first call travels */
    list("1");
    expect(&early, INVALID, "0");
    list("12");
    expect(&late, WIRE_ERROR_NONE, "");
}

static void a_flood_of_bad_ids_shares_its_listings(void **state)
{
    (void)state;
    struct exchange flood[40];
    for (size_t i = 0; i < 40; i++) {
        send_values(&flood[i], (char[]){(char)('1' + i % 9), '\0'});
    }
    list("");
    list("");
    for (size_t i = 0; i < 40; i++) {
        expect(&flood[i], INVALID, "0");
    }
}

static void an_unreachable_registry_refuses_nothing_for_good(void **state)
{
    (void)state;
    struct exchange exchange;
    fill_cache("1");
    send_values(&exchange, "2");
    fail_call();
    expect(&exchange, RETRY, "");
    passes_at_once("1");
    skipped_ns += SUBJECT_REFRESH_NS;
    passes_at_once("1");
    fail_call();
    passes_at_once("1");
    skipped_ns += SUBJECT_EXPIRY_NS;
    send_values(&exchange, "1");
    fail_call();
    expect(&exchange, RETRY, "");
}

static void a_deleted_version_stops_passing(void **state)
{
    (void)state;
    struct exchange exchange;
    fill_cache("123");
    skipped_ns += SUBJECT_REFRESH_NS;
    passes_at_once("3");
    list("12");
    send_values(&exchange, "3");
    list("12");
    expect(&exchange, INVALID, "0");
    skipped_ns += SUBJECT_EXPIRY_NS;
    send_values(&exchange, "2");
    list("1");
    expect(&exchange, INVALID, "0");
}

static void a_retry_of_a_stored_batch_passes_after_the_deletion(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct exchange exchange;
        struct wire_batch_writer writer;
        wire_batch_writer_begin(&writer, io_wall_ms(fixture.shard.loop));
        wire_batch_writer_add(&writer, NULL, -1, "\0\0\0\0\1", 5);
        wire_batch_writer_set_producer(&writer, 7, 0, 0);
        send_batch(&exchange, "t", wire_batch_writer_finish(&writer));
        if (i == 0) {
            list("1");
        }
        assert_int_equal(expect(&exchange, WIRE_ERROR_NONE, ""), 0);
        skipped_ns += SUBJECT_EXPIRY_NS;
    }
}

static void a_listing_outlives_the_leadership(void **state)
{
    (void)state;
    struct exchange exchange;
    send_values(&exchange, "1");
    fake_group_follow(fixture_group(&fixture, "t", 0), 2, FIXTURE_TERM + 1);
    expect(&exchange, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER, "");
    assert_false(shard_services_are_idle(&fixture.shard));
    list("1");
}

static struct buf *huge_batch(int32_t megabytes)
{
    static const uint8_t value[1 << 20] = {[4] = 1};
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, 1000);
    for (int32_t i = 0; i < megabytes; i++) {
        wire_batch_writer_add(&writer, NULL, -1, value, sizeof value);
    }
    return compressed(wire_batch_writer_finish(&writer));
}

static void no_batch_passes_unread(void **state)
{
    (void)state;
    struct exchange exchange;
    fill_cache("1");
    send_batch(&exchange, "t", huge_batch(65));
    expect(&exchange, WIRE_ERROR_MESSAGE_TOO_LARGE, "");
    send_all(&exchange, "t", (struct buf *[]){huge_batch(65), huge_batch(1)}, 2);
    const struct produce_response_partition_produce_response *both = results(&exchange, "t");
    assert_int_equal(both[0].error_code, WIRE_ERROR_MESSAGE_TOO_LARGE);
    assert_int_equal(both[1].error_code, RETRY);
    exchange_free(&exchange);
}

static bool may_have(const char *topic, const char *name)
{
    struct topic_config config = {0};
    struct cluster_problem problem;
    topic_config_set(&config, topic_config_find(name, strlen(name)), "true", strlen("true"));
    bool is_good =
        plan_check_topic_rules(fixture.shard.metadata, wire_string_from(topic), &config, &problem);
    topic_config_clear(&config);
    return is_good;
}

static void the_configs_need_an_ordinary_topic(void **state)
{
    (void)state;
    fixture_open(&fixture);
    assert_true(may_have("t", KEYS));
    assert_false(may_have("__consumer_offsets", VALUES));
    fixture_close(&fixture);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_topic, close_topic)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(records_at_fault_are_named_in_any_kind_of_batch),
        TEST(records_without_ids_need_no_registry),
        TEST(batches_wait_in_order_for_all_pages),
        TEST(only_a_listing_after_the_arrival_refuses_an_id),
        TEST(a_flood_of_bad_ids_shares_its_listings),
        TEST(an_unreachable_registry_refuses_nothing_for_good),
        TEST(a_deleted_version_stops_passing),
        TEST(a_retry_of_a_stored_batch_passes_after_the_deletion),
        TEST(a_listing_outlives_the_leadership),
        TEST(no_batch_passes_unread),
        cmocka_unit_test(the_configs_need_an_ordinary_topic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * test_toy_api.c -- tests that one schema and one handler make a whole API: advertised, decoded,
 * bounded, authorized and answered within its budget.
 */
#include "broker_fixture.h"
#include "wire/api_versions.h"
#include "wire/count_partitions.h"
#include "wire/error.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define TOY_TYPE 95
#define LONG_NAME_BYTES 30000 /* three of them make a large response */

static struct fixture fixture;
static struct exchange exchange;

static int set_up(void **state)
{
    (void)state;
    fixture_open(&fixture);
    fixture_add_topic(&fixture, "t", 2, NULL);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    exchange_free(&exchange);
    fixture_close(&fixture);
    return 0;
}

static void send_names(const char *name, int32_t count)
{
    struct wire_string one = wire_string_from(name);
    struct wire_string names[] = {one, one, one, one};
    struct wire_writer body;
    wire_writer_init(&body, 0);
    count_partitions_request_encode(&(struct count_partitions_request){names, count}, 1, &body);
    exchange_run(&exchange, &fixture.shard, TOY_TYPE, 1, &body);
}

static struct count_partitions_response_topic last_topic(void)
{
    struct count_partitions_response response;
    struct wire_cursor cursor = exchange_answer(&exchange);
    assert_true(count_partitions_response_decode(&response, 1, &cursor) &&
                wire_expect_end(&cursor));
    return response.topics[response.topics_count - 1];
}

static const char *long_name(void)
{
    static char name[LONG_NAME_BYTES + 1];
    return memset(name, 'n', LONG_NAME_BYTES);
}

static void api_versions_lists_it(void **state)
{
    (void)state;
    struct wire_writer body;
    struct api_versions_response response;
    wire_writer_init(&body, 0);
    exchange_run(&exchange, &fixture.shard, API_VERSIONS_TYPE, 0, &body);
    struct wire_cursor cursor = exchange_answer(&exchange);
    assert_true(api_versions_response_decode(&response, 0, &cursor));
    assert_int_equal(response.api_keys[response.api_keys_count - 1].api_key, TOY_TYPE);
    assert_int_equal(response.api_keys[response.api_keys_count - 1].max_version, 1);
}

static void its_handler_responds(void **state)
{
    (void)state;
    send_names("t", 3);
    assert_int_equal(last_topic().partitions, 2);
}

static void it_needs_the_permission_of_its_schema(void **state)
{
    (void)state;
    fixture.config.authorization = true;
    send_names("t", 1);
    assert_int_equal(last_topic().error_code, WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED);
}

static void too_many_elements_end_the_connection(void **state)
{
    (void)state;
    send_names("t", 4);
    assert_true(exchange.is_dropped && !exchange.request.is_malformed);
    assert_ptr_equal(exchange.request.drop_reason, wire_too_many_elements);
}

static void a_large_response_needs_room_in_the_pool(void **state)
{
    (void)state;
    static struct budget pool;
    fixture.shard.request_pool = &pool;
    budget_init(&pool, (size_t)3 * LONG_NAME_BYTES, NULL);
    send_names(long_name(), 3);
    assert_true(exchange.is_dropped);
    exchange_free(&exchange);

    budget_init(&pool, (size_t)4 * LONG_NAME_BYTES, NULL);
    send_names(long_name(), 3);
    assert_true(wire_string_equal(last_topic().name, long_name()));
    assert_int_equal(budget_used_bytes(&pool), 0);
}

#define TOY_TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TOY_TEST(api_versions_lists_it),
        TOY_TEST(its_handler_responds),
        TOY_TEST(it_needs_the_permission_of_its_schema),
        TOY_TEST(too_many_elements_end_the_connection),
        TOY_TEST(a_large_response_needs_room_in_the_pool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

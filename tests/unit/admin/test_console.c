/* SPDX-License-Identifier: Apache-2.0
 *
 * test_console.c -- the console's rules of access, and its bounds on records.
 */
#include "admin/api/record_range.h"
#include "admin/guard/console_rules.h"
#include "wire/batch.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static char advertised[] = "broker1.test";
static const struct broker_config plain = {
    .listeners = {{.advertised_host = advertised}, {.advertised_host = advertised}},
    .listener_count = 2,
    .client_listener_count = 2,
};

static bool shows(const struct broker_config *config, const char *address, const char *host)
{
    struct sender sender = {.host = host};
    assert_true(io_address_parse(&sender.address, address, 1));
    return console_refuses_messages(config, &sender) == NULL;
}

static void unauthenticated_clients_read_only_at_localhost(void **state)
{
    (void)state;
    assert_true(shows(&plain, "127.0.0.1", "localhost:9644"));
    assert_true(shows(&plain, "::1", "[::1]:9644"));
    assert_false(shows(&plain, "192.0.2.1", "localhost:9644"));
    assert_false(shows(&plain, "127.0.0.1", "127.0.0.1.rebound.test"));
    assert_false(shows(&plain, "127.0.0.1", "192.0.2.2:9644"));
    assert_false(shows(&plain, "127.0.0.1", NULL));
}

static void open_messages_need_a_known_name_and_clients_without_a_login(void **state)
{
    (void)state;
    struct broker_config config = plain;
    config.console_open_messages = true;
    assert_true(shows(&config, "192.0.2.1", "192.0.2.2:9644"));
    assert_true(shows(&config, "192.0.2.1", "Broker1.test:9644"));
    assert_false(shows(&config, "192.0.2.1", "rebound.test:9644"));
    config.listeners[1].sasl = LISTENER_SASL_PLAIN;
    assert_false(shows(&config, "127.0.0.1", "localhost"));
    config.listeners[1].sasl = 0;
    config.listeners[0].client_certificates = LISTENER_CERTIFICATES_REQUIRED;
    assert_false(shows(&config, "127.0.0.1", "localhost"));
    assert_null(console_refuses_messages(&config, &(struct sender){.kind = SENDER_USER}));
}

static bool answers(const struct broker_config *config, enum sender_kind kind, const char *host)
{
    const struct sender sender = {.kind = kind, .host = host, .is_proxied = true};
    return console_refuses_host(config, &sender) == NULL;
}

static void an_open_port_on_loopback_answers_only_under_known_names(void **state)
{
    (void)state;
    static const char *const known[] = {
        "localhost", "LocalHost:9644",    "127.0.0.1:9644",  "[::1]:9644",
        "192.0.2.2", "broker1.test:9644", "Proxy.test:8080", NULL};
    static const char *const foreign[] = {"rebound.test:9644", "localhost.rebound.test",
                                          "proxy.test.rebound.test", "127.0.0.1.rebound.test", ""};
    char loopback[] = "127.0.0.1";
    char everywhere[] = "0.0.0.0";
    char proxy[] = "proxy.test";
    char *names[] = {proxy};
    struct broker_config config = plain;
    config.admin_host = loopback;
    assert_false(answers(&config, SENDER_ANONYMOUS, proxy));
    config.admin_host_names = names;
    config.admin_host_name_count = 1;
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        assert_true(answers(&config, SENDER_ANONYMOUS, known[i]));
    }
    for (size_t i = 0; i < sizeof foreign / sizeof foreign[0]; i++) {
        assert_false(answers(&config, SENDER_ANONYMOUS, foreign[i]));
        assert_true(answers(&config, SENDER_LISTED_TOKEN, foreign[i]));
        assert_true(answers(&config, SENDER_USER, foreign[i]));
    }
    config.admin_host = everywhere;
    assert_true(answers(&config, SENDER_ANONYMOUS, foreign[0]));
}

static bool changes(const char *origin, const char *fetch_site, const char *content_type)
{
    const struct sender sender = {
        .kind = SENDER_USER,
        .is_administrator = true,
        .host = "broker1.test:9644",
        .origin = origin,
        .fetch_site = fetch_site,
        .content_type = content_type,
    };
    static const struct broker_config config;
    return console_refuses_change(&config, &sender, true) == NULL;
}

static void changes_come_only_from_the_own_page_or_from_no_browser(void **state)
{
    (void)state;
    const char *json = "application/json";
    assert_true(changes(NULL, NULL, "application/json; charset=utf-8"));
    assert_true(changes("https://broker1.test:9644", NULL, json));
    assert_true(changes("https://proxy.test", "same-origin", json));
    assert_false(changes("https://broker1.test:8080", "same-site", json));
    assert_false(changes("https://broker1.test:8080", NULL, json));
    assert_false(changes("null", NULL, json));
    assert_false(changes(NULL, NULL, "text/plain; application/json"));
    assert_false(changes(NULL, NULL, NULL));
    assert_non_null(
        console_refuses_change(&(struct broker_config){0},
                               &(struct sender){.kind = SENDER_USER, .content_type = json}, true));
}

static bool changes_from(const struct broker_config *config, const char *address,
                         struct sender sender)
{
    assert_true(io_address_parse(&sender.address, address, 1));
    sender.content_type = "application/json";
    return console_refuses_change(config, &sender, true) == NULL;
}

static void a_trial_broker_takes_changes_only_at_localhost_and_only_if_unsecured(void **state)
{
    (void)state;
    struct broker_config config = {.console_open_messages = true};
    const struct sender local = {.host = "localhost:9644"};
    assert_false(changes_from(&config, "127.0.0.1", local));
    config.console_open_changes = true;
    assert_true(changes_from(&config, "127.0.0.1", local));
    assert_false(changes_from(&config, "192.0.2.1", local));
    assert_false(changes_from(&config, "::1", (struct sender){.host = "rebound.test:9644"}));
    assert_false(
        changes_from(&config, "::1", (struct sender){.host = local.host, .is_proxied = true}));
    assert_false(changes_from(
        &config, "::1", (struct sender){.host = local.host, .origin = "http://localhost:3000"}));
    assert_false(changes_from(&config, "::1",
                              (struct sender){.host = local.host, .kind = SENDER_LISTED_TOKEN}));
    config.authorization = true;
    assert_false(changes_from(&config, "127.0.0.1", local));
    config.authorization = false;
    config.listeners[0].client_certificates = LISTENER_CERTIFICATES_REQUIRED;
    config.client_listener_count = 1;
    assert_false(changes_from(&config, "127.0.0.1", local));
}

static void a_published_port_takes_changes_only_if_the_broker_is_open_to_the_network(void **state)
{
    (void)state;
    char everywhere[] = "0.0.0.0";
    char loopback[] = "127.0.0.1";
    struct broker_config config = {.console_open_changes = true,
                                   .allow_insecure = true,
                                   .listeners = {{.host = everywhere}},
                                   .client_listener_count = 1};
    const struct sender local = {.host = "localhost:9644"};
    assert_false(changes_from(&config, "192.0.2.1", local));
    config.console_open_messages = true;
    assert_true(changes_from(&config, "192.0.2.1", local));
    assert_false(changes_from(&config, "192.0.2.1", (struct sender){.host = "rebound.test"}));
    assert_false(changes_from(&config, "192.0.2.1",
                              (struct sender){.host = local.host, .is_proxied = true}));
    config.listeners[0].host = loopback;
    assert_false(changes_from(&config, "192.0.2.1", local));
}

static bool causes_faults(const struct broker_config *config, struct sender sender)
{
    sender.content_type = "application/json";
    return console_refuses_faults(config, &sender, true) == NULL;
}

static void faults_need_an_administrator_unless_the_broker_is_open(void **state)
{
    (void)state;
    const struct broker_config open = {0};
    const struct broker_config authorizing = {.authorization = true};
    const struct broker_config authenticating = {
        .listeners = {{.client_certificates = LISTENER_CERTIFICATES_REQUIRED}},
        .client_listener_count = 1};
    const struct sender script = {.host = "kafka:9644"};
    assert_true(causes_faults(&open, script));
    assert_false(causes_faults(&authorizing, script));
    assert_false(causes_faults(&authenticating, script));
    assert_false(causes_faults(&open, (struct sender){.kind = SENDER_LISTED_TOKEN}));
    assert_false(causes_faults(&open, (struct sender){.kind = SENDER_USER}));
    assert_true(causes_faults(&authorizing,
                              (struct sender){.kind = SENDER_USER, .is_administrator = true}));
    /* A browser, whose page may have come from another server of that name. */
    assert_false(
        causes_faults(&open, (struct sender){.host = "kafka:9644", .origin = "http://kafka:9644"}));
    assert_true(causes_faults(
        &open, (struct sender){.host = "localhost:9644", .origin = "http://localhost:9644"}));
}

static void a_spent_budget_skips_no_record_and_an_unreadable_batch_is_named(void **state)
{
    (void)state;
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, 1);
    for (int i = 0; i < 5; i++) {
        wire_batch_writer_add(&writer, NULL, -1, "value", 5);
    }
    struct buf *batch = wire_batch_writer_finish(&writer);
    const struct wire_bytes bytes = {batch->data, (int32_t)batch->length_bytes};
    struct record_budget budget = {
        .limit = 9, .shown_bytes = 9, .fetched_bytes = 999, .unpacked_bytes = 1, .kept_bytes = 1};
    struct record_range range = {.from = 1, .next = 1, .to = 9, .records = json_array()};
    record_range_take(&range, &budget, (struct record_batches){.bytes = bytes});
    assert_int_equal(json_array_size(range.records), 1);
    assert_int_equal(range.next, 2);

    budget.kept_bytes = 1;
    batch->data[WIRE_BATCH_HEAD_BYTES] = 1; /* the first record's length becomes -1 */
    record_range_take(&range, &budget, (struct record_batches){.bytes = bytes});
    assert_non_null(json_object_get(json_array_get(range.records, 1), "error"));
    assert_int_equal(range.next, 5);
    json_decref(range.records);
    buf_release(batch);
}

static void add_batch(struct wire_writer *log, int64_t offset, int64_t producer_id,
                      uint8_t attributes)
{
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, 1);
    wire_batch_writer_add(&writer, NULL, -1, "value", 5);
    wire_batch_writer_set_producer(&writer, producer_id, 0, 0);
    struct buf *batch = wire_batch_writer_finish(&writer);
    wire_batch_stamp(batch->data, offset, 0);
    batch->data[WIRE_BATCH_CRC_FROM + 1] = attributes;
    wire_write_raw(log, batch->data, batch->length_bytes);
    buf_release(batch);
}

static void a_transaction_is_aborted_from_its_first_offset_to_its_marker(void **state)
{
    (void)state;
    enum { DATA = 16, MARKER = 48 };
    static const struct {
        int64_t producer_id;
        uint8_t attributes;
        const char *expected;
    } batches[] = {{0, DATA, "aborted"},   {7, DATA, "committed"}, {7, MARKER, NULL},
                   {7, DATA, "aborted"},   {0, DATA, "aborted"},   {0, MARKER, NULL},
                   {0, DATA, "committed"}, {7, DATA, "aborted"}};
    struct wire_writer log;
    wire_writer_init(&log, 0);
    for (int64_t i = 0; i < 8; i++) {
        add_batch(&log, i, batches[i].producer_id, batches[i].attributes);
    }
    struct fetch_response_aborted_transaction aborted[] = {{7, 3}, {0, 0}};
    struct record_budget budget = {9, 9, 9999, 9999, 99999, {0}, NULL};
    struct record_range range = {.to = 8, .records = json_array()};
    const struct wire_bytes bytes = {log.buf->data, (int32_t)wire_writer_length(&log)};
    record_range_take(&range, &budget, (struct record_batches){bytes, false, aborted, 2});
    assert_int_equal(json_array_size(range.records), 6);
    for (size_t i = 0; i < 6; i++) {
        const json_t *record = json_array_get(range.records, i);
        assert_string_equal(
            json_string_value(json_object_get(record, "transaction")),
            batches[json_integer_value(json_object_get(record, "offset"))].expected);
    }
    json_decref(range.records);
    wire_writer_free(&log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unauthenticated_clients_read_only_at_localhost),
        cmocka_unit_test(an_open_port_on_loopback_answers_only_under_known_names),
        cmocka_unit_test(open_messages_need_a_known_name_and_clients_without_a_login),
        cmocka_unit_test(a_trial_broker_takes_changes_only_at_localhost_and_only_if_unsecured),
        cmocka_unit_test(changes_come_only_from_the_own_page_or_from_no_browser),
        cmocka_unit_test(a_published_port_takes_changes_only_if_the_broker_is_open_to_the_network),
        cmocka_unit_test(faults_need_an_administrator_unless_the_broker_is_open),
        cmocka_unit_test(a_transaction_is_aborted_from_its_first_offset_to_its_marker),
        cmocka_unit_test(a_spent_budget_skips_no_record_and_an_unreadable_batch_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

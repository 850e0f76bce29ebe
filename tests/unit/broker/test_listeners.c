/* SPDX-License-Identifier: Apache-2.0
 *
 * test_listeners.c -- which listeners may face a network, what clients are told, and the rates of
 * connections.
 */
#include "base/memory.h"
#include "broker/config/listener_table.h"
#include "broker/connection/admission.h"
#include "broker/connection/listener_address.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#define SECOND_NS 1000000000ULL

static void set(struct listener_config *listener, const char *key, const char *value)
{
    char error[256];
    assert_true(listener_config_set(listener, listener_row_find(key), value, error, sizeof error));
}

static bool may_face_a_network(const char *key, const char *value)
{
    char error[512];
    struct broker_config config;
    broker_config_init(&config);
    set(listener_config_add(&config), "address", "127.0.0.1:9092");
    struct listener_config *second = listener_config_add(&config);
    set(second, "address", "0.0.0.0:9093");
    set(second, "tls_certificate", "server.pem");
    set(second, key, value);
    bool good = broker_config_finish(&config, error, sizeof error);
    broker_config_free(&config);
    return good;
}

static void test_only_a_listener_that_authenticates_everybody_faces_a_network(void **state)
{
    (void)state;
    assert_true(may_face_a_network("sasl", "SCRAM-SHA-256"));
    assert_true(may_face_a_network("client_certificates", "required"));
    assert_false(may_face_a_network("client_certificates", "wanted"));
    assert_false(may_face_a_network("sasl", ""));
    assert_false(may_face_a_network("for", "admin"));
}

static const char *told(const char *listener, const char *dialled)
{
    static const struct cluster_broker other = {
        .id = 2,
        .endpoint_count = 5,
        .endpoints =
            {
                {"inside", "10.1.0.3", 1},
                {"auto", "192.0.2.2", 2},
                {"auto", "10.1.0.130", 2},
                {"auto", "10.1.0.2", 2},
                {"auto", "2001:db8::2", 2},
            },
    };
    static struct broker_shard shard = {.broker_id = 1};
    struct client client = {.dialled_host = "this-broker"};
    struct request request = {.shard = &shard, .client = &client};
    struct listener_address address;
    snprintf(client.listener, sizeof client.listener, "%s", listener);
    assert_true(io_address_parse(&client.local_address, dialled, 2));
    return listener_address_find(&request, &other, &address) ? address.host : "none";
}

static void test_a_client_is_told_the_nearest_address_of_its_own_listener(void **state)
{
    (void)state;
    assert_string_equal(told("auto", "10.1.0.1"), "10.1.0.2");
    assert_string_equal(told("auto", "10.1.0.129"), "10.1.0.130");
    assert_string_equal(told("auto", "192.0.2.1"), "192.0.2.2");
    assert_string_equal(told("auto", "2001:db8::1"), "2001:db8::2");
    assert_string_equal(told("auto", "127.0.0.1"), "192.0.2.2");
    assert_string_equal(told("INSIDE", "192.0.2.1"), "10.1.0.3");
    assert_string_equal(told("outside", "10.1.0.1"), "none");
}

static void test_refused_connections_do_not_use_up_the_rate_of_an_address(void **state)
{
    (void)state;
    struct admission *admission = memory_allocate_zeroed(sizeof *admission);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(admission_pace_address(admission, 7, 10, SECOND_NS), i < 10);
    }
    assert_true(admission_pace_address(admission, 8, 10, SECOND_NS));
    assert_true(admission_pace_address(admission, 7, 10, SECOND_NS + SECOND_NS / 10));
    assert_false(admission_pace_address(admission, 7, 10, SECOND_NS + SECOND_NS / 10));
    memory_free(admission);
}

static void test_connections_beyond_the_rate_of_the_broker_wait(void **state)
{
    (void)state;
    struct admission *admission = memory_allocate_zeroed(sizeof *admission);
    uint64_t now_ns = SECOND_NS;
    for (int i = 1; i < 30; i++) {
        uint64_t wait_ns = admission_pace(admission, 10, now_ns);
        assert_int_equal(wait_ns, i < 10 ? 0 : SECOND_NS / 10);
        now_ns += wait_ns;
    }
    assert_int_equal(admission_pace(admission, INT32_MAX, now_ns), 0);
    memory_free(admission);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_listener_that_authenticates_everybody_faces_a_network),
        cmocka_unit_test(test_a_client_is_told_the_nearest_address_of_its_own_listener),
        cmocka_unit_test(test_refused_connections_do_not_use_up_the_rate_of_an_address),
        cmocka_unit_test(test_connections_beyond_the_rate_of_the_broker_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * test_address.c -- addresses against the C library's parser, and the edges of blocks.
 */
#include "base/prng.h"
#include "cluster/address.h"
#include "cluster_fixture.h"

#include <arpa/inet.h>

static void test_addresses_parse_as_in_the_c_library(void **state)
{
    (void)state;
    static const char *const pieces[] = {":",  "::",     ".",      "0",  "1",
                                         "25", "6",      "ffff:",  "Ab", "g",
                                         " ",  "1.2.3.", "0:1:2:", "c:", "9.0.0.255"};
    struct prng prng;
    size_t valid = 0;
    prng_init(&prng, 1);
    for (int round = 0; round < 500000; round++) {
        char text[128] = "";
        for (uint64_t left = prng_below(&prng, 8); left > 0; left--) {
            size_t length = strlen(text);
            snprintf(&text[length], sizeof text - length, "%s",
                     pieces[prng_below(&prng, sizeof pieces / sizeof pieces[0])]);
        }
        uint8_t bytes[16];
        struct cluster_address parsed;
        bool is_ipv4 = inet_pton(AF_INET, text, bytes) == 1;
        bool is_valid = is_ipv4 || inet_pton(AF_INET6, text, bytes) == 1;
        if (cluster_address_parse(&parsed, wire_string_from(text)) != is_valid) {
            fail_msg("the parsers differ on '%s'", text);
        }
        if (is_valid) {
            struct cluster_address expected = cluster_address_from(is_ipv4 ? 4 : 6, bytes);
            assert_memory_equal(&parsed, &expected, sizeof parsed);
            valid++;
        }
    }
    assert_true(valid > 10000);
}

static bool contains(const char *block_text, const char *address_text)
{
    struct cluster_block block;
    struct cluster_address address;
    assert_true(cluster_block_parse(&block, wire_string_from(block_text)));
    assert_true(cluster_address_parse(&address, wire_string_from(address_text)));
    return cluster_block_contains(&block, &address);
}

static void test_a_block_ends_at_its_edges(void **state)
{
    (void)state;
    assert_false(contains("10.0.16.0/20", "10.0.15.255"));
    assert_true(contains("10.0.16.0/20", "10.0.16.0"));
    assert_true(contains("10.0.17.1/20", "10.0.31.255"));
    assert_false(contains("10.0.16.0/20", "10.0.32.0"));
    assert_true(contains("fd00::/127", "FD00:0:0:0:0:0:0:1"));
    assert_false(contains("fd00::/128", "fd00::1"));
    assert_true(contains("0.0.0.0/0", "::ffff:1.2.3.4"));
    assert_true(contains("::ffff:10.0.0.0/104", "10.9.9.9"));
    assert_false(contains("0.0.0.0/0", "::1"));
    assert_false(contains("::/0", "1.2.3.4"));
}

static void test_garbled_blocks_are_refused(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "",        "/8",          "1.2.3.4/",         "1.2.3.4/33", "::/129", "::/-1",
        "1.2.3/8", "1.2.3.4/8/8", "::ffff:1.2.3.4/8", "host/8",     NULL};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct cluster_block block;
        assert_false(cluster_block_parse(&block, wire_string_from(texts[i])));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_addresses_parse_as_in_the_c_library),
        cmocka_unit_test(test_a_block_ends_at_its_edges),
        cmocka_unit_test(test_garbled_blocks_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

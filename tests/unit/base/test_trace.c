/* SPDX-License-Identifier: Apache-2.0
 *
 * test_trace.c -- form of the lines, levels, and that no input forges a line.
 */
#include "base/trace.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdbool.h>
#include <string.h>

static char last_line[4096];
static int line_count;

static void remember(enum trace_level level, const char *line, void *context)
{
    (void)level;
    assert_ptr_equal(context, last_line);
    assert_true(strlen(line) < sizeof last_line);
    memcpy(last_line, line, strlen(line) + 1);
    line_count++;
}

static int install(void **state)
{
    (void)state;
    trace_install(remember, last_line, TRACE_INFO);
    return 0;
}

static void test_a_line_has_level_shard_message_and_fields(void **state)
{
    (void)state;
    trace_info("Started %s", "it");
    assert_string_equal(last_line, "level=info msg=\"Started it\"");
    trace_set_shard(3);
    trace_write_fields(TRACE_WARN, "slow disk", "group=%d ms=%d", 1001, 7);
    assert_string_equal(last_line, "level=warn shard=3 msg=\"slow disk\" group=1001 ms=7");
    trace_set_shard(-1);
}

static void test_lines_below_the_level_are_dropped(void **state)
{
    (void)state;
    int before = line_count;
    trace_debug("not seen");
    trace_write_fields(TRACE_DEBUG, "not seen", "x=%d", 1);
    assert_int_equal(line_count, before);
}

static void test_input_cannot_forge_a_line(void **state)
{
    (void)state;
    trace_error("name=%s", "a\"\nlevel=error\x1b[2J\\");
    assert_string_equal(last_line, "level=error msg=\"name=a\\\"\\nlevel=error\\x1b[2J\\\\\"");
    trace_write_fields(TRACE_INFO, "m", "topic=%s", "a\nb");
    assert_string_equal(last_line, "level=info msg=\"m\" topic=a?b");
}

static void test_quote_cuts_between_characters(void **state)
{
    (void)state;
    char text[8];
    assert_string_equal(trace_quote(text, sizeof text, "ab\ncd", 5), "\"ab\\nc\"");
    assert_string_equal(trace_quote(text, 6, "ab\x01", 3), "\"ab\"");
    assert_string_equal(trace_quote(text, 3, "abc", 3), "\"\"");
}

static void test_quote_keeps_or_drops_a_long_character_whole(void **state)
{
    (void)state;
    char text[8];
    assert_string_equal(trace_quote(text, 7, "a\u20ac", 4), "\"a\u20ac\"");
    assert_string_equal(trace_quote(text, 6, "a\u20ac", 4), "\"a\"");
    trace_write_fields(TRACE_INFO, "m", "name=%.5s", "\u20ac\u20ac");
    assert_string_equal(last_line, "level=info msg=\"m\" name=\u20ac??");
}

static void test_bytes_that_are_no_utf8_are_escaped(void **state)
{
    (void)state;
    static const char *const wrong[] = {"\xff\xfe",         "\x80\xbf",         "\xc1\x81",
                                        "\xe0\x9f\xbf",     "\xe2\x82",         "\xe2\xc2\xc2",
                                        "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80", "\xf9\x80\x80\x80"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        char text[32];
        assert_int_equal(strlen(trace_quote(text, sizeof text, wrong[i], strlen(wrong[i]))),
                         2 + 4 * strlen(wrong[i]));
    }
    trace_info("%s", "\xc2\x9b[2J\xff");
    assert_string_equal(last_line, "level=info msg=\"\\xc2\\x9b[2J\\xff\"");
    trace_write_fields(TRACE_INFO, "m", "name=%s", "\xc2\x9b[2J\xff");
    assert_string_equal(last_line, "level=info msg=\"m\" name=\?\?[2J?");
}

/* code_point: from 0x80 on. */
static size_t encode(char bytes[4], uint32_t code_point)
{
    size_t length = code_point < 0x800 ? 2 : code_point < 0x10000 ? 3 : 4;
    for (size_t i = length - 1; i > 0; i--, code_point >>= 6) {
        bytes[i] = (char)(0x80 | (code_point & 0x3f));
    }
    bytes[0] = (char)(0xff00u >> length | code_point);
    return length;
}

static void test_every_character_stays_unless_it_controls_the_display(void **state)
{
    (void)state;
    static const uint32_t escaped[][2] = {
        {0x80, 0x9f}, {0x2028, 0x202e}, {0x2066, 0x2069}, {0xd800, 0xdfff}};
    for (uint32_t code_point = 0x80; code_point <= 0x10ffff; code_point++) {
        char bytes[4];
        char text[32];
        bool is_escaped = false;
        for (size_t i = 0; i < sizeof escaped / sizeof escaped[0]; i++) {
            is_escaped |= code_point >= escaped[i][0] && code_point <= escaped[i][1];
        }
        size_t length = encode(bytes, code_point);
        assert_int_equal(strlen(trace_quote(text, sizeof text, bytes, length)),
                         2 + (is_escaped ? 4 : 1) * length);
        assert_true(is_escaped || memcmp(text + 1, bytes, length) == 0);
    }
}

static void test_a_long_message_is_cut(void **state)
{
    (void)state;
    char message[5000];
    memset(message, '"', sizeof message - 1);
    message[sizeof message - 1] = 0;
    trace_info("%s", message);
    assert_true(strlen(last_line) < 3200);
    assert_int_equal(last_line[strlen(last_line) - 1], '"');
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_line_has_level_shard_message_and_fields),
        cmocka_unit_test(test_lines_below_the_level_are_dropped),
        cmocka_unit_test(test_input_cannot_forge_a_line),
        cmocka_unit_test(test_quote_cuts_between_characters),
        cmocka_unit_test(test_quote_keeps_or_drops_a_long_character_whole),
        cmocka_unit_test(test_bytes_that_are_no_utf8_are_escaped),
        cmocka_unit_test(test_every_character_stays_unless_it_controls_the_display),
        cmocka_unit_test(test_a_long_message_is_cut),
    };
    return cmocka_run_group_tests(tests, install, NULL);
}

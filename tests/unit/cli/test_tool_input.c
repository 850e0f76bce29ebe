/* SPDX-License-Identifier: Apache-2.0
 *
 * test_tool_input.c -- the tool reads command lines, units, records, offsets and profiles exactly,
 * or refuses them.
 */
#include "cli/tool/assignment.h"
#include "cli/tool/command_line.h"
#include "cli/tool/json_stream.h"
#include "cli/tool/message_json.h"
#include "cli/tool/offset_file.h"
#include "cli/tool/profile.h"
#include "cli/tool/units.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define REFUSED (-1)

struct sample {
    const char *text;
    int64_t number;
};

static struct line line_of(const char *text)
{
    return (struct line){text, strlen(text)};
}

static void check(bool (*parse)(const char *, int64_t *), const struct sample *samples,
                  size_t count)
{
    for (size_t i = 0; i < count; i++) {
        int64_t number;
        if ((parse(samples[i].text, &number) ? number : REFUSED) != samples[i].number) {
            fail_msg("'%s' is misread", samples[i].text);
        }
    }
}

static bool parse_time(const char *text, int64_t *time_ms)
{
    return units_parse_time(text, 10000000, time_ms);
}

static void units_are_exact(void **state)
{
    (void)state;
    static const struct sample durations[] = {
        {"7d", 604800000}, {"1h30m", 5400000}, {"1.5s", 1500},
        {"5ms", 5},        {"5", REFUSED},     {"1M", REFUSED},
        {"1,5h", REFUSED}, {"", REFUSED},      {"99999999999999w", REFUSED}};
    static const struct sample sizes[] = {{"1GB", 1000000000},
                                          {"1.5 kib", 1536},
                                          {"0", 0},
                                          {"1.000", REFUSED},
                                          {"1G", REFUSED},
                                          {"-2", REFUSED},
                                          {"9223372036854775808", REFUSED}};
    static const struct sample times[] = {{"1h", 6400000},
                                          {"1d", 0},
                                          {"@17", 17},
                                          {"1970-01-02", 79200000},
                                          {"1970-01-02 00:00Z", 86400000},
                                          {"1970-01-01T00:00:01.25-01:30", 5401250},
                                          {"1970-01-02T02:00", 86400000},
                                          {"1970-01-02T02:00:01.5", 86401500},
                                          {"1970-01-02Z", 86400000},
                                          {"1970-01-02+01", 82800000},
                                          {"1970-01-02T01:00+0100", 86400000},
                                          {"1969-12-31T23:59Z", REFUSED},
                                          {"1970-01-02T", REFUSED},
                                          {"2026-02-29", REFUSED},
                                          {"2026-00-10", REFUSED},
                                          {"2026-01-01T24:00", REFUSED},
                                          {"1700000000", REFUSED}};
    setenv("TZ", "EET-2", 1);
    check(units_parse_duration, durations, COUNT(durations));
    check(units_parse_size, sizes, COUNT(sizes));
    check(parse_time, times, COUNT(times));
    assert_string_equal(units_size(1536).text, "1.5 KiB");
    assert_string_equal(units_duration(200000).text, "3m20s");
    assert_string_equal(units_count(INT64_MAX).text, "9,223,372,036,854,775,807");
}

static bool parse_offset(const char *text, int64_t *offset)
{
    struct offset_row row = {0};
    enum offset_line kind = offset_file_read_line(line_of(text), &row);
    *offset = row.offset;
    assert_true(kind != OFFSET_LINE_ROW || (strcmp(row.topic, "a") == 0 && row.partition == 1));
    return kind != OFFSET_LINE_WRONG;
}

static void offsets_are_never_guessed(void **state)
{
    (void)state;
    static const struct sample lines[] = {{"a,1,5", 5},
                                          {"\"a\"; \"1\" ;5;", 5},
                                          {"a  1  5", 5},
                                          {"a\t1\t5", 5},
                                          {"# a", 0},
                                          {"topic,partition,offset", 0},
                                          {"topic,offset,partition", REFUSED},
                                          {"a,1,5,000", REFUSED},
                                          {"a;1,000", REFUSED},
                                          {"a,1,1E+06", REFUSED},
                                          {"a,1,", REFUSED},
                                          {"a,4294967297,5", REFUSED}};
    check(parse_offset, lines, COUNT(lines));
}

static void records_keep_null_empty_and_binary_apart(void **state)
{
    (void)state;
    static const char text[] =
        "{\"partition\":2,\"offset\":3,\"key\":null,\"value\":\"\",\"topic\":\"t\",\"timestamp\":-"
        "1,\"headers\":[{\"key\":\"a\",\"value\":null},{\"key\":\"a\",\"value\":\"(not "
        "UTF-8)\",\"value_base64\":\"AP8=\"}]}";
    static const char *const wrong[] = {"{\"key\":\"a\"}",
                                        "{\"value\":1}",
                                        "{\"value\":\"\",\"kye\":\"\"}",
                                        "{\"value_base64\":\"A\"}",
                                        "{\"value\":\"b\",\"value_base64\":\"AP8=\"}",
                                        "{\"value\":\"\",\"headers\":[1]}",
                                        "{\"value\":\"\",\"partition\":4294967296}",
                                        "{\"value\":\"\",\"value\":null}"};
    char error[MESSAGE_ERROR_BYTES];
    struct message message;
    struct arena arena;
    message_arena_init(&arena);
    assert_true(message_from_json(&message, line_of(text), &arena, error));
    assert_null(message.key.data);
    assert_non_null(message.value.data);
    assert_memory_equal(message.headers[1].value.data, "\0\xff", 2);
    json_t *row = message_to_json(&message, &arena);
    char *again = json_dumps(row, JSON_COMPACT);
    assert_string_equal(again, text);
    for (size_t i = 0; i < COUNT(wrong); i++) {
        assert_false(message_from_json(&message, line_of(wrong[i]), &arena, error));
    }
    free(again);
    json_decref(row);
    arena_free(&arena);
}

static struct line_reader reader_of(char *text)
{
    return (struct line_reader){.buffer = text, .end = strlen(text), .has_ended = true};
}

static void objects_are_found_in_any_layout(void **state)
{
    (void)state;
    char text[] = "\xef\xbb\xbf{\"a\":\"}\\\"\"}\r\n\n[{\n\"b\":[{}]\n},{}] x y\n{\"cut\n[{}";
    static const struct sample pieces[] = {{"{\"a\":\"}\\\"\"}", 1},
                                           {"{\n\"b\":[{}]\n}", 3},
                                           {"{}", 5},
                                           {"x y", 5},
                                           {"{\"cut", 6},
                                           {"{}", 7}};
    struct line_reader reader = reader_of(text);
    struct json_stream stream = {.reader = &reader};
    struct line piece;
    for (size_t i = 0; i < COUNT(pieces); i++) {
        assert_true(json_stream_next(&stream, &piece));
        assert_int_equal(piece.length, strlen(pieces[i].text));
        assert_memory_equal(piece.data, pieces[i].text, piece.length);
        assert_int_equal(reader.number, pieces[i].number);
    }
    assert_false(json_stream_next(&stream, &piece));
    assert_non_null(strstr(reader.error, "cut off"));
}

static void a_document_as_value_keeps_its_digits(void **state)
{
    (void)state;
    static const char text[] =
        "{\"topic\":\"value\", \"key\": {\"value\": [2]}, \"value\" : [ 1.10, \"a ]\" ] }";
    char error[MESSAGE_ERROR_BYTES];
    struct message message;
    struct arena arena;
    message_arena_init(&arena);
    assert_true(message_from_json(&message, line_of(text), &arena, error));
    assert_string_equal(message.key.data, "{\"value\":[2]}");
    assert_string_equal(message.value.data, "[1.10,\"a ]\"]");
    arena_free(&arena);
}

static void a_mistyped_profile_is_refused(void **state)
{
    (void)state;
    char error[PROFILE_ERROR_BYTES];
    assert_null(profile_parse(
        line_of("{\"profiles\":{\"a\":{\"brokers\":\"b\",\"tls_ca\":\"c\"}}}"), error));
    assert_non_null(strstr(error, "did you mean 'tls-ca'"));
    assert_null(
        profile_parse(line_of("{\"profiles\":{\"a\":{\"brokers\":\"b\",\"tls\":1}}}"), error));
    assert_null(profile_parse(line_of("{\"profiles\":{\"a\":{}}}"), error));
}

static void a_cut_assignment_has_no_partitions(void **state)
{
    (void)state;
    static const uint8_t bytes[] = {0, 0, 0, 0, 0, 1, 0, 1, 't', 0, 0, 0, 1, 0, 0, 0, 7};
    for (size_t length = 0; length <= sizeof bytes; length++) {
        json_t *rows = assignment_read((struct wire_bytes){bytes, (int32_t)length});
        assert_int_equal(json_array_size(rows), length == sizeof bytes);
        json_decref(rows);
    }
}

static void values_are_not_taken_for_options(void **state)
{
    (void)state;
    const struct tool_command command = {
        .group = "do",
        .name = "",
        .usage = "",
        .positionals_max = 2,
        .options = TOOL_OPTIONS({"--key", 'k', "K", ""}, {"--yes", 'y', NULL, ""})};
    const struct tool_command *const commands[] = {&command, NULL};
    static const char *const good[] = {"-bhost", "do",        "name", "-k",
                                       "--yes",  "--key=a=b", "--",   "-y"};
    static const char *const values[] = {"name", "--yes", "a=b", "-y"};
    static const char *const wrong[] = {"--yes=no", "-k",   "-yz",
                                        "-name",    "--ye", "--password=secret"};
    struct command_line line;
    assert_true(command_line_read(&line, commands, COUNT(good), good));
    assert_string_equal(line.shared[SHARED_BROKERS], "host");
    assert_int_equal(line.argument_count, COUNT(values));
    for (size_t i = 0; i < COUNT(values); i++) {
        assert_string_equal(line.arguments[i].value, values[i]);
    }
    command_line_free(&line);
    for (size_t i = 0; i < COUNT(wrong); i++) {
        const char *const words[] = {"do", wrong[i]};
        assert_false(command_line_read(&line, commands, 2, words));
        assert_null(strstr(line.error, "secret"));
        command_line_free(&line);
    }
}

static void the_source_of_an_import_gets_no_login_of_the_environment(void **state)
{
    (void)state;
    struct security security = {0};
    struct tool_options source = {.security = &security};
    setenv("FLOTILLA_USER", "alice", 1);
    assert_true(shared_options_take_other(&source, &(struct tool_options){0}, SHARED_REGISTRY,
                                          "old:8081", NULL));
    unsetenv("FLOTILLA_USER");
    assert_string_equal(source.registry_addresses, "old:8081");
    assert_null(security.user);
}

static void properties_are_read_as_java_reads_them(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"\xef\xbb\xbfk=v", "v"},
        {" k : = v \r\n", "= v"},
        {"k v#w", "v#w"},
        {"k=1\rk=2", "2"},
        {"# c \\\nk=v\n!k=w", "v"},
        {"k=a\\\r\n   b\\\n\nc", "ab"},
        {"k=a\\\\\nb", "a\\"},
        {"\\k=a\\tb\\:\\", "a\tb:"},
        {"k=\xe4\\u20ac\\ud83d\\ude00", "\u00e4\u20ac\U0001f600"},
        {"k=\\u12", NULL},
        {"k=\\u0000", NULL},
        {"k=\\ud83dx", NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct properties properties;
        const char *fault = properties_parse(&properties, line_of(cases[i][0]));
        assert_int_equal(fault != NULL, cases[i][1] == NULL);
        if (fault == NULL) {
            assert_string_equal(properties_take(&properties, "k"), cases[i][1]);
        }
        properties_free(&properties);
    }
}

static void a_jaas_entry_is_read_whole_or_refused(void **state)
{
    (void)state;
    struct jaas_login login;
    char good[] = "a.B required password = 'x; \\'\"\\\\' username=bob;";
    assert_true(properties_parse_jaas(good, &login));
    assert_string_equal(login.user, "bob");
    assert_string_equal(login.password, "x; '\"\\");
    char bad[][24] = {"", "a;", "a b", "a b c;", "a b c=;", "a b c=\"d;", "a b c='\\", "a b; c d;"};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(properties_parse_jaas(bad[i], &login));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(properties_are_read_as_java_reads_them),
        cmocka_unit_test(a_jaas_entry_is_read_whole_or_refused),
        cmocka_unit_test(units_are_exact),
        cmocka_unit_test(offsets_are_never_guessed),
        cmocka_unit_test(records_keep_null_empty_and_binary_apart),
        cmocka_unit_test(objects_are_found_in_any_layout),
        cmocka_unit_test(a_document_as_value_keeps_its_digits),
        cmocka_unit_test(a_mistyped_profile_is_refused),
        cmocka_unit_test(a_cut_assignment_has_no_partitions),
        cmocka_unit_test(values_are_not_taken_for_options),
        cmocka_unit_test(the_source_of_an_import_gets_no_login_of_the_environment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

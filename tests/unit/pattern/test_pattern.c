/* SPDX-License-Identifier: Apache-2.0
 *
 * test_pattern.c -- the language of patterns, and their limits.
 */
#include "pattern/pattern.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static bool matches_for(enum pattern_alphabet alphabet, const char *expression, const char *text)
{
    const char *problem = NULL;
    struct pattern *pattern = pattern_compile(expression, strlen(expression), alphabet, &problem);
    assert_non_null(pattern);
    bool result = pattern_matches(pattern, text, strlen(text));
    pattern_free(pattern);
    return result;
}

static bool matches(const char *expression, const char *text)
{
    bool result = matches_for(PATTERN_FOR_UTF8, expression, text);
    if (pattern_text_is_ascii(text, strlen(text))) {
        assert_int_equal(matches_for(PATTERN_FOR_ASCII, expression, text), result);
    }
    return result;
}

static void a_pattern_matches_the_whole_text(void **state)
{
    (void)state;
    assert_true(matches("orders-.*", "orders-eu"));
    assert_false(matches("orders", "orders-eu"));
    assert_false(matches("eu", "orders-eu"));
    assert_true(matches("a|ab", "ab"));
    assert_true(matches("(^a.*)|(^b\\d+$)", "b12"));
    assert_true(matches("(?i)\\QA.\\E\\pL", "a.\xc3\xa4"));
    assert_true(matches(".{1,249}", "topic"));
    assert_true(matches("", ""));
}

static void groups_may_have_names_as_in_java(void **state)
{
    (void)state;
    assert_true(matches("(?<stage>prod|test)\\..*", "prod.orders"));
    assert_true(matches("(?P<a>x)[]](?<b>y)\\\\(?<c>z)\\Q[\\E(?<d>)", "x]y\\z["));
    assert_true(matches("\\(?<a>", "<a>"));
    assert_true(matches("\\Q(?<a>", "(?<a>"));
    static const char *const classes[] = {"[(?<]", "[](?<]", "[\\](?<]", "[[:digit:](?<]"};
    for (size_t i = 0; i < sizeof classes / sizeof classes[0]; i++) {
        assert_true(matches(classes[i], "?"));
        assert_false(matches(classes[i], "P"));
    }
    assert_true(matches("[^](?<]", "P"));
}

static void other_characters_in_a_pattern_keep_their_meaning_for_ascii(void **state)
{
    (void)state;
    assert_true(matches("a\xc3\xa4?", "a"));
    assert_true(matches("[a-\\x{100}]", "z"));
    assert_true(matches("(?i)\\x{212a}", "k")); /* the Kelvin sign */
    assert_true(matches("(?i)\\p{Lu}\\PL[^\\xe4]", "k1s"));
    assert_false(matches("\\p{Greek}", "a"));
}

static void long_patterns_fit_for_ascii(void **state)
{
    (void)state;
    assert_true(matches_for(PATTERN_FOR_ASCII, "\\pL{1,249}\\..*", "orders.eu"));
    assert_true(matches_for(PATTERN_FOR_ASCII, ".{1,1000}", "orders"));
    assert_true(matches_for(PATTERN_FOR_ASCII, "[^.]{1,249}\\.[^.]{1,249}\\.[^.]{1,249}", "a.b.c"));

    char joined[PATTERN_BYTES_MAX + 1]; /* as librdkafka joins the patterns of a subscription */
    size_t length = 0;
    for (int i = 0; length + 40 < sizeof joined; i++) {
        length += (size_t)snprintf(joined + length, sizeof joined - length,
                                   "|(^orders.eu-west-%d.payments.v%d.*)", i, i);
    }
    assert_true(matches_for(PATTERN_FOR_ASCII, joined + 1, "orders.eu-west-199.payments.v199"));
}

static void the_program_is_limited_for_ascii_too(void **state)
{
    (void)state;
    static const char text[] = "(abcdefghijklmnopqrstuvwxyz){1000}";
    const char *problem = NULL;
    assert_null(pattern_compile(text, sizeof text - 1, PATTERN_FOR_ASCII, &problem));
    assert_non_null(strstr(problem, "large"));
}

static void a_match_never_backtracks(void **state)
{
    (void)state;
    char text[250] = {0};
    memset(text, 'a', sizeof text - 1);
    assert_false(matches("(a*)*(a|aa)+b", text));
}

static void a_refusal_names_the_mistake(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"(a)\\1", "escape"},  {"a\\", "escape"},
        {"[z-a]", "class"},    {"[a", "]"},
        {"(a", "parenthesis"}, {"a)", "parenthesis"},
        {"*", "nothing"},      {"a{1001}", "repetition"},
        {"\xff", "UTF-8"},     {"(?!a)b", "syntax"},
        {"\\pL{20}", "large"}, {"\\pL{1000}", "large"},
        {"(?<=a)b", "syntax"}, {"(?<!a)b", "syntax"},
        {"(?<a", "syntax"},    {"[[:alpha:](?<a>", "]"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *problem = NULL;
        assert_null(pattern_compile(cases[i][0], strlen(cases[i][0]), PATTERN_FOR_UTF8, &problem));
        assert_non_null(strstr(problem, cases[i][1]));
    }
}

/* Both programs would be within the limit. */
static void expansions_are_limited_before_they_happen(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "a{1000}|a{1000}|a{999,1000}|a{1000,}|a{1}",
        "[\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\pN\\PN]",
    };
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        const char *problem = NULL;
        assert_null(pattern_compile(texts[i], strlen(texts[i]), PATTERN_FOR_ASCII, &problem));
    }
    assert_true(matches("t-20260101-99999,\\d{2,}", "t-20260101-99999,12"));
}

static void the_length_is_limited(void **state)
{
    (void)state;
    char text[PATTERN_BYTES_MAX + 1];
    memset(text, 'a', sizeof text);
    const char *problem = NULL;
    assert_null(pattern_compile(text, sizeof text, PATTERN_FOR_ASCII, &problem));
    struct pattern *pattern = pattern_compile(text, PATTERN_BYTES_MAX, PATTERN_FOR_ASCII, &problem);
    assert_true(pattern_matches(pattern, text, PATTERN_BYTES_MAX));
    pattern_free(pattern);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pattern_matches_the_whole_text),
        cmocka_unit_test(groups_may_have_names_as_in_java),
        cmocka_unit_test(other_characters_in_a_pattern_keep_their_meaning_for_ascii),
        cmocka_unit_test(long_patterns_fit_for_ascii),
        cmocka_unit_test(the_program_is_limited_for_ascii_too),
        cmocka_unit_test(a_match_never_backtracks),
        cmocka_unit_test(a_refusal_names_the_mistake),
        cmocka_unit_test(expansions_are_limited_before_they_happen),
        cmocka_unit_test(the_length_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

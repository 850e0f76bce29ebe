/* SPDX-License-Identifier: Apache-2.0
 *
 * test_principal_rules.c -- subjects of certificates become names as in Kafka.
 */
#include "auth/principal_rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define REFUSED "(refused)"

static void expect_name(const char *text, const char *subject, const char *expected)
{
    char error[256];
    char user[64];
    struct principal_rules *rules = principal_rules_parse(text, error, sizeof error);
    assert_non_null(rules);
    assert_string_equal(principal_rules_apply(rules, subject, user, sizeof user) ? user : REFUSED,
                        expected);
    principal_rules_free(rules);
}

static void the_first_rule_that_matches_the_whole_subject_decides(void **state)
{
    (void)state;
    const char *rules = "RULE:^CN=(.*?),OU=Apps$/$1/L,\n RULE:CN=(\\w+),O=(\\w+)/$1@$2/U, DEFAULT";
    expect_name(rules, "CN=Till,OU=Apps", "till");
    expect_name(rules, "CN=ann,O=shop", "ANN@SHOP");
    expect_name(rules, "CN=ann,O=shop,C=DE", "CN=ann,O=shop,C=DE");
    expect_name("", "CN=ann", "CN=ann");
    expect_name("RULE:^CN=admin$/admin/", "CN=admin\n", REFUSED);
    expect_name("RULE:CN=admin/admin/", "OU=x,CN=admin", REFUSED);
}

/* Java 17 has computed which of the probes each pattern matches. */
static void classes_follow_java(void **state)
{
    (void)state;
    static const char *const probes[] = {"a", "m", "x", "Z", "7", "_", "-", ".", ":",
                                         "^", "&", "[", "]", " ", "é", "Ω", "٣"};
    static const char *const patterns[][2] = {
        {"[\\w-.]", "amxZ7_-."},
        {"[\\w-_.]", "amxZ7_-."},
        {"[\\d-x]", "x7-"},
        {"[^\\s-a]", "mxZ7_.:^&[]éΩ٣"},
        {"[\\p{L}-.]", "amxZ-.éΩ"},
        {"[\\pL-.]", "amxZ-.éΩ"},
        {"[\\p{Alnum}.-]", "amxZ7-."},
        {"[\\p{Lower}-7]", "amx7-"},
        {"\\p{Alnum}", "amxZ7"},
        {"\\p{Alpha}", "amxZ"},
        {"\\P{Alpha}", "7_-.:^&[] éΩ٣"},
        {"\\p{ASCII}", "amxZ7_-.:^&[] "},
        {"\\p{Blank}", " "},
        {"\\p{Cntrl}", ""},
        {"\\p{Digit}", "7"},
        {"\\p{Graph}", "amxZ7_-.:^&[]"},
        {"\\p{Lower}", "amx"},
        {"\\p{Print}", "amxZ7_-.:^&[] "},
        {"\\p{Punct}", "_-.:^&[]"},
        {"\\p{Space}", " "},
        {"\\p{Upper}", "Z"},
        {"\\p{XDigit}", "a7"},
        {"[^\\P{Digit}]", "7"},
        {"\\p{IsAlphabetic}", "amxZéΩ"},
        {"\\p{IsLatin}", "amxZé"},
        {"\\p{IsLu}", "ZΩ"},
        {"\\P{IsLetter}", "7_-.:^&[] ٣"},
        {"\\p{IsDigit}", "7٣"},
        {"\\p{IsPunctuation}", "_-.:&[]"},
        {"\\p{javaLetter}", "amxZéΩ"},
        {"\\p{javaDigit}", "7٣"},
        {"\\p{javaLowerCase}", "amxé"},
        {"\\p{javaUpperCase}", "ZΩ"},
        {"\\u00e9", "é"},
        {"[\\u0061-\\u006d]", "am"},
        {"[a-z&&[^x]]", "am"},
        {"[a-z&&m-x]", "mx"},
        {"[a-z&&[^x]&&[^a]]", "m"},
        {"[^a-z&&[^x]]", "xZ7_-.:^&[] éΩ٣"},
        {"[a-c[x-z]]", "ax"},
        {"[[a-c][x-z]7]", "ax7"},
        {"[^a[x]]", "mZ7_-.:^&[] éΩ٣"},
        {"[[a]^]", "a^"},
        {"[a[7]:.]", "a7.:"},
        {"[\\w&&[^\\d[_]]]", "amxZ"},
        {"[a&]", "a&"},
        {"[]a]", "a]"},
        {"[^]a]", "mxZ7_-.:^&[ éΩ٣"},
        {"[.a.]", "a."},
        {"[\\[\\]]", "[]"},
        {"[\\Q[&&]\\E]", "&[]"},
        {"\\Q[\\E", "["},
        {"\\[", "["},
    };
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        for (size_t j = 0; j < sizeof probes / sizeof probes[0]; j++) {
            char rule[128];
            char refused[128];
            snprintf(rule, sizeof rule, "RULE:^%s$/matches/,RULE:^.*$/not %zu/", patterns[i][0], i);
            snprintf(refused, sizeof refused, "not %zu", i);
            expect_name(rule, probes[j], strstr(patterns[i][1], probes[j]) ? "matches" : refused);
        }
    }
    expect_name("RULE:^CN=([\\w-.]+).*$/$1/", "CN=till-1.shop,O=Shop", "till-1.shop");
    expect_name("RULE:^CN=([a-z&&[^x]]+)(.*)$/$2$1/", "CN=abxy", "xyab");
}

static void classes_of_pcre2_keep_their_meaning(void **state)
{
    (void)state;
    expect_name("RULE:^CN=([[:alpha:][:^graph:]]+).*$/$1/", "CN=a b1", "a b");
    expect_name("RULE:^CN=([^[]+).*$/$1/", "CN=a[b", "a");
    expect_name("RULE:^[[[[[[[[[[[[[[[[[[[a]$/$0/", "a", "a");
}

static void replacements_follow_java(void **state)
{
    (void)state;
    expect_name("RULE:^CN=a\\/(.*)$/\\$\\/$10/", "CN=a/b", "$/b0");
    expect_name("RULE:^CN=(?<name>.)(x)?$/${name}$2/", "CN=é", "é");
    expect_name("RULE:(.*)/<$1>/", "CN=a", "<CN=a><>");
}

static void empty_and_long_names_are_refused(void **state)
{
    (void)state;
    expect_name("DEFAULT", "", REFUSED);
    expect_name("RULE:^CN=(.*)$/$1/,DEFAULT", "CN=", REFUSED);
    expect_name("RULE:^CN=(.*)$/$1$1$1$1/", "CN=0123456789abcdef", REFUSED);
}

static void a_match_that_cannot_be_decided_skips_to_no_later_rule(void **state)
{
    (void)state;
    expect_name("RULE:^(a+)+$/x/,DEFAULT", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!", REFUSED);
    expect_name("RULE:^.*$/x/,DEFAULT", "CN=\xff", REFUSED);
}

static void a_wrong_rule_is_named_by_its_number(void **state)
{
    (void)state;
    const char *wrong[] = {
        "default",      "RULE:a/b",          "RULE:(/b/",     "RULE:a/$1/",
        "RULE:a/${b}/", "RULE:a/b/X",        "RULE:a\\",      ",",
        "RULE:[/b/",    "RULE:\\p{Alnum/b/", "RULE:\\u12/b/", "RULE:\\p{InGreek}/b/"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        char text[64];
        char error[256];
        snprintf(text, sizeof text, "RULE:a/b/,%s", wrong[i]);
        assert_null(principal_rules_parse(text, error, sizeof error));
        assert_non_null(strstr(error, "rule 2: "));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_rule_that_matches_the_whole_subject_decides),
        cmocka_unit_test(classes_follow_java),
        cmocka_unit_test(classes_of_pcre2_keep_their_meaning),
        cmocka_unit_test(replacements_follow_java),
        cmocka_unit_test(empty_and_long_names_are_refused),
        cmocka_unit_test(a_match_that_cannot_be_decided_skips_to_no_later_rule),
        cmocka_unit_test(a_wrong_rule_is_named_by_its_number),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

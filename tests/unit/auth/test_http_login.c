/* SPDX-License-Identifier: Apache-2.0
 *
 * test_http_login.c -- the header Authorization, and the file of tokens.
 */
#include "auth/http_login.h"
#include "auth/token_list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define BYTES(literal) literal, sizeof(literal) - 1
#define TOKEN "0123456789abcdef01234567"

static void basic_splits_at_the_first_colon(void **state)
{
    (void)state;
    struct http_login login;
    assert_true(http_login_read(&login, BYTES("basic  YTpiOmM="))); /* a:b:c */
    assert_int_equal(login.mechanism, SASL_PLAIN);
    assert_int_equal(login.message_bytes, 6);
    assert_memory_equal(login.message, "\0a\0b:c", 6);
}

static void malformed_headers_are_refused(void **state)
{
    (void)state;
    const char *headers[] = {"",
                             "Basic",
                             "Basic ",
                             "Basic YWJj",
                             "Basic YQA6Yg==",
                             "Basic YTpiOmM",
                             "Basic YTpiOmN=",
                             "Basic YTpi====",
                             "Bearer ",
                             "Bearer a\1b=c",
                             "Digest YTpi"};
    for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++) {
        struct http_login login;
        assert_false(http_login_read(&login, headers[i], strlen(headers[i])));
    }
}

static void a_list_holds_exactly_its_tokens(void **state)
{
    (void)state;
    struct token_list list;
    char error[256];
    assert_true(token_list_parse(&list, BYTES("#" TOKEN "\n\n a" TOKEN "\r\nb" TOKEN), error,
                                 sizeof error));
    assert_true(token_list_holds(&list, BYTES("a" TOKEN)));
    assert_true(token_list_holds(&list, BYTES("b" TOKEN)));
    assert_false(token_list_holds(&list, BYTES(TOKEN)));
    assert_false(token_list_holds(&list, BYTES("#" TOKEN)));
    assert_false(token_list_holds(&list, BYTES("")));
}

static void a_wrong_line_empties_the_list_and_stays_secret(void **state)
{
    (void)state;
    struct token_list list;
    char error[256];
    assert_false(token_list_parse(&list, BYTES(TOKEN "\nhunter2\n"), error, sizeof error));
    assert_false(token_list_holds(&list, BYTES(TOKEN)));
    assert_non_null(strstr(error, "line 2"));
    assert_null(strstr(error, "hunter2"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(basic_splits_at_the_first_colon),
        cmocka_unit_test(malformed_headers_are_refused),
        cmocka_unit_test(a_list_holds_exactly_its_tokens),
        cmocka_unit_test(a_wrong_line_empties_the_list_and_stays_secret),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

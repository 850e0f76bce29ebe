/* SPDX-License-Identifier: Apache-2.0
 *
 * test_config_sources.c -- which source of a key wins, and that no mistake passes in silence.
 */
#include "daemon/config_sources.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORDS_MAX 8

struct outcome {
    size_t fault_count;
    bool allows_insecure;
};

/* Reads the flags, separated by '|', while the variable is "true". */
static struct outcome read_with(const char *variable, const char *flags)
{
    char text[256];
    char *rest = text;
    char *words[WORDS_MAX + 1] = {0};
    snprintf(text, sizeof text, "%s", flags);
    for (size_t i = 0; i < WORDS_MAX; i++) {
        words[i] = strsep(&rest, "|");
    }
    struct broker_config config;
    struct config_sources sources;
    struct config_faults faults = {0};
    broker_config_init(&config);
    setenv(variable, "true", 1);
    assert_true(config_sources_read(&sources, words, &config, &faults));
    unsetenv(variable);
    struct outcome outcome = {faults.count, config.allow_insecure};
    config_faults_free(&faults);
    broker_config_free(&config);
    return outcome;
}

static void test_a_variable_counts_only_when_asked_for_and_loses_to_a_flag(void **state)
{
    (void)state;
    const char *variable = "FLOTILLAD_ALLOW_INSECURE";
    assert_true(read_with(variable, "--environment").allows_insecure);
    assert_false(read_with(variable, "--dev").allows_insecure);
    assert_false(read_with(variable, "--allow-insecure=false|--environment").allows_insecure);
}

static void test_a_misspelled_variable_is_a_fault(void **state)
{
    (void)state;
    assert_int_equal(read_with("FLOTILLAD_AUTHORIZATION", "--environment").fault_count, 0);
    assert_int_equal(read_with("FLOTILLAD_AUTHORISATION", "--environment").fault_count, 1);
}

static void test_reading_goes_on_after_a_fault(void **state)
{
    (void)state;
    const char *flags =
        "--environment|--colour|red|--listeners|[{name: a}, {}]|--heartbeat_ms=400|--rack";
    assert_int_equal(read_with("FLOTILLAD_SHARDS", flags).fault_count, 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_variable_counts_only_when_asked_for_and_loses_to_a_flag),
        cmocka_unit_test(test_a_misspelled_variable_is_a_fault),
        cmocka_unit_test(test_reading_goes_on_after_a_fault),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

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
    setenv("FLOTILLAD_DATA_DIRECTORY", "data", 1);
    setenv("KAFKA_LOG_DIRS", "data", 1);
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

static void test_kafkas_variables_count_only_when_asked_for(void **state)
{
    (void)state;
    assert_int_equal(read_with("KAFKA_SSL_CLIENT_AUTH", "--environment").fault_count, 0);
    assert_int_equal(read_with("KAFKA_SSL_CLIENT_AUTH", "--kafka-environment").fault_count, 1);
    setenv("KAFKA_LISTENERS", "PLAINTEXT://127.0.0.1:9092", 1);
    assert_true(read_with("OTHER", "--kafka-environment").allows_insecure);
    assert_false(read_with("OTHER", "--allow-insecure=no|--kafka-environment").allows_insecure);
    unsetenv("KAFKA_LISTENERS");
}

static void test_values_may_have_their_ordinary_forms(void **state)
{
    (void)state;
    char *words[] = {(char[]){"--dev"},
                     (char[]){"--log_level=INFO"},
                     (char[]){"--auto_create_topics=No"},
                     (char[]){"--enable_follower_read=on"},
                     (char[]){"--disk_reserve_bytes=1GiB"},
                     (char[]){"--scrub_bytes_per_second=2MB"},
                     (char[]){"--election_ms=1.5s"},
                     (char[]){"--offsets_retention_minutes=2h"},
                     (char[]){"--topic_defaults=retention.ms=7d,retention.bytes=-1"},
                     NULL};
    struct broker_config config;
    struct config_sources sources;
    struct config_faults faults = {0};
    broker_config_init(&config);
    assert_true(config_sources_read(&sources, words, &config, &faults));
    assert_int_equal(faults.count, 0);
    assert_string_equal(config.log_level, "info");
    assert_true(!config.auto_create_topics && config.enable_follower_read);
    assert_int_equal(config.disk_reserve_bytes, 1 << 30);
    assert_int_equal(config.scrub_bytes_per_second, 2000000);
    assert_int_equal(config.election_ms, 1500);
    assert_int_equal(config.offsets_retention_minutes, 120);
    assert_int_equal(topic_config_number(&config.topic_defaults, "retention.ms"), 604800000);
    broker_config_free(&config);

    const char *wrong =
        "--dev|--shards=1B|--election_ms=1h|--heartbeat_ms=100B|--offsets_retention_minutes=90s"
        "|--disk_reserve_bytes=1G|--authorization=y|--founding_cluster_id=short";
    assert_int_equal(read_with("OTHER", wrong).fault_count, 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_variable_counts_only_when_asked_for_and_loses_to_a_flag),
        cmocka_unit_test(test_a_misspelled_variable_is_a_fault),
        cmocka_unit_test(test_reading_goes_on_after_a_fault),
        cmocka_unit_test(test_kafkas_variables_count_only_when_asked_for),
        cmocka_unit_test(test_values_may_have_their_ordinary_forms),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

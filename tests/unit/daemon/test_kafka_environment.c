/* SPDX-License-Identifier: Apache-2.0
 *
 * test_kafka_environment.c -- the config that comes of the variables of Kafka's images, and which
 * of them refuse the start.
 */
#include "daemon/kafka_environment.h"

#include "broker/config/kafka_config_value.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#define TRANSLATE(...) translate((const char *[]){__VA_ARGS__, NULL})
#define REFUSE(words, ...) (TRANSLATE(__VA_ARGS__), assert_one_fault(words))
#define KRAFT                                                                                      \
    "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",                                                  \
        "KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093"

static struct broker_config config;
static struct kafka_environment_notes notes;
static struct config_faults faults;

static bool resolve(const char *host, char *address, size_t size)
{
    snprintf(address, size, "10.0.0.7");
    return strcmp(host, "kafka") == 0;
}

static int forget(void **state)
{
    (void)state;
    broker_config_free(&config);
    config_faults_free(&faults);
    faults = (struct config_faults){0};
    notes = (struct kafka_environment_notes){0};
    return 0;
}

static void translate(const char **environment)
{
    forget(NULL);
    broker_config_init(&config);
    kafka_environment_read((char *const *)environment, resolve, &config, &notes, &faults);
    broker_config_finish_with_faults(&config, &faults);
}

static void assert_no_fault(void)
{
    assert_string_equal(faults.count > 0 ? faults.texts[0] : "", "");
}

static void assert_one_fault(const char *words)
{
    assert_int_equal(faults.count, 1);
    if (strstr(faults.texts[0], words) == NULL) {
        fail_msg("'%s' lacks '%s'", faults.texts[0], words);
    }
}

/* Takes a key, or Kafka's name of a config of the listeners. */
static void assert_value(const char *name, const char *expected)
{
    char text[512];
    assert_no_fault();
    if (!kafka_config_value(&config, name, text, sizeof text)) {
        broker_config_format(&config, config_row_find(name), text, sizeof text);
    }
    assert_string_equal(text, expected);
}

static void test_without_variables_the_broker_stays_on_loopback(void **state)
{
    (void)state;
    TRANSLATE("PATH=/usr/bin", "KAFKA_SSL_KEY_PASSWORD=", "KAFKA_PORT=tcp://10.0.0.1:9092",
              "KAFKA_SERVICE_HOST=10.0.0.1", "KAFKA_PORT_9092_TCP_PORT=9092");
    assert_value("listeners", "PLAINTEXT://127.0.0.1:9092");
    assert_false(config.allow_insecure);
    assert_string_equal(notes.ignored, "");
}

static void test_listeners_are_joined_by_name_in_any_order(void **state)
{
    (void)state;
    TRANSLATE(
        "KAFKA_LISTENERS=CONTROLLER://0.0.0.0:9094, BROKER://:9093 "
        ",PLAINTEXT://[::]:9092,TC-0://kafka:19092",
        "KAFKA_ADVERTISED_LISTENERS=plaintext://localhost:32768,BROKER://:1234,",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT, TC-0: "
        "PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
        "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER", "KAFKA_INTER_BROKER_LISTENER_NAME=BROKER",
        "KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094", "KAFKA_PROCESS_ROLES=broker,controller");
    assert_value("listeners", "BROKER://0.0.0.0:9093,PLAINTEXT://[::]:9092,TC-0://10.0.0.7:19092");
    assert_value("advertised.listeners",
                 "BROKER://:1234,PLAINTEXT://localhost:32768,TC-0://kafka:19092");
    assert_value("peer_listener", "0.0.0.0:9094");
    assert_value("peer_advertised", "localhost:9094");
    assert_string_equal(notes.ignored, "");
}

static void test_advertised_listeners_alone_give_the_ports(void **state)
{
    (void)state;
    TRANSLATE("KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://elsewhere:19092",
              "KAFKA_ZOOKEEPER_CONNECT=zk:2181", "KAFKA_BROKER_ID=7");
    assert_value("listeners", "PLAINTEXT://0.0.0.0:19092");
    assert_value("advertised.listeners", "PLAINTEXT://elsewhere:19092");
    assert_value("peer_listener", "127.0.0.1:0");
    assert_value("broker_id", "7");
    assert_true(notes.expects_zookeeper);
}

static void test_node_zero_has_the_same_id_on_every_broker(void **state)
{
    (void)state;
    const char *voters = "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=10@a:9093, 0@b:9093,2@c:9093";
    TRANSLATE(KRAFT, voters, "KAFKA_CFG_NODE_ID=0");
    assert_value("broker_id", "1000");
    assert_value("peer_advertised", "b:9093");
    TRANSLATE(KRAFT, voters, "KAFKA_BROKER_ID=5", "KAFKA_NODE_ID=2");
    assert_value("broker_id", "2");
    assert_value("controllers", "10@a:9093,1000@b:9093,2@c:9093");
    assert_true(notes.has_node_zero);
    REFUSE("each id once", "KAFKA_CONTROLLER_QUORUM_VOTERS=0@a:9093,1000@b:9093");
}

static void test_configs_under_kafkas_names_are_set(void **state)
{
    (void)state;
    TRANSLATE(
        "KAFKA_CFG_NUM_PARTITIONS=4", "KAFKA_NUM_PARTITIONS=3",
        "KAFKA_AUTO_CREATE_TOPICS_ENABLE=false", "KAFKA_LOG_DIR=/a", "KAFKA_LOG_DIRS=/b",
        "KAFKA_LOG_CLEANUP_POLICY=compact,delete", "KAFKA_MESSAGE_MAX_BYTES=5000",
        "CLUSTER_ID=4L6g3nShT-eMCtK--X86sw", "KAFKA_SUPER_USERS=User:a;User:b",
        "KAFKA_AUTHORIZER_CLASS_NAME=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    assert_value("default_partitions", "4");
    assert_value("auto_create_topics", "false");
    assert_value("data_directory", "/b");
    assert_value("founding_cluster_id", "4L6g3nShT-eMCtK--X86sw");
    assert_value("authorization", "true");
    assert_value("super_users", "User:a;User:b");
    assert_string_equal(topic_config_text(&config.topic_defaults, "cleanup.policy"),
                        "compact,delete");
    assert_int_equal(topic_config_number(&config.topic_defaults, "max.message.bytes"), 5000);
    assert_string_equal(notes.ignored, "");
}

static void test_the_finest_unit_of_retention_wins(void **state)
{
    (void)state;
    TRANSLATE("KAFKA_LOG_RETENTION_HOURS=2", "KAFKA_LOG_ROLL_HOURS=1");
    assert_value("topic_defaults", "retention.ms=7200000,segment.ms=3600000");
    TRANSLATE("KAFKA_LOG_RETENTION_HOURS=2", "KAFKA_LOG_RETENTION_MINUTES=3");
    assert_value("topic_defaults", "retention.ms=180000");
    TRANSLATE("KAFKA_LOG_RETENTION_MS=5", "KAFKA_LOG_RETENTION_MINUTES=3");
    assert_value("topic_defaults", "retention.ms=5");
    TRANSLATE("KAFKA_LOG_RETENTION_HOURS=-1");
    assert_value("topic_defaults", "retention.ms=-1");
    TRANSLATE("KAFKA_LOG_RETENTION_HOURS=9223372036854775807");
    assert_value("topic_defaults", "retention.ms=9223372036854775807");
}

static void test_other_variables_are_named_in_one_note(void **state)
{
    (void)state;
    TRANSLATE("KAFKA_LOG_FLUSH_INTERVAL_MESSAGES=9223372036854775807", "KAFKA_HEAP_OPTS=-Xmx1g",
              "CLUSTER_ID=test", "KAFKA_SECURITY_INTER_BROKER_PROTOCOL=PLAINTEXT");
    assert_value("topic_defaults", "");
    assert_string_equal(notes.ignored, "CLUSTER_ID, KAFKA_LOG_FLUSH_INTERVAL_MESSAGES, "
                                       "KAFKA_HEAP_OPTS, KAFKA_SECURITY_INTER_BROKER_PROTOCOL");

    const char *many[100] = {0};
    for (size_t i = 0; i < 99; i++) {
        many[i] = "KAFKA_NUM_NETWORK_THREADS=3";
    }
    translate(many);
    assert_string_equal(notes.ignored + strlen(notes.ignored) - strlen("THREADS, ..."),
                        "THREADS, ...");
}

static void test_security_that_is_not_translated_refuses_the_start(void **state)
{
    (void)state;
    static const char *const variables[] = {
        "KAFKA_SSL_KEYSTORE_PASSWORD=secret",
        "KAFKA_CFG_SASL_ENABLED_MECHANISMS=secret",
        "KAFKA_CLIENT_USERS=secret",
        "KAFKA_TLS_TYPE=secret",
        "KAFKA_LISTENER_NAME_A_SCRAM___SHA___256_SASL_JAAS_CONFIG=secret",
        "KAFKA_SASL_OAUTHBEARER_EXPECTED_ISSUER=secret",
        "KAFKA_OPTS=-Djava.security.auth.login.config=/secret",
        "KAFKA_AUTHORIZER_CLASS_NAME=secret",
        "KAFKA_SECURITY_INTER_BROKER_PROTOCOL=SSL",
    };
    for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++) {
        TRANSLATE(variables[i]);
        assert_int_equal(faults.count, 1);
        assert_memory_equal(faults.texts[0], variables[i], strcspn(variables[i], "="));
        assert_null(strstr(faults.texts[0], "secret"));
    }
    REFUSE("uses SSL", "KAFKA_LISTENERS=PLAINTEXT://:9092,SSL://:9093");
    REFUSE("uses SASL_PLAINTEXT", "KAFKA_LISTENERS=PLAINTEXT://:9092",
           "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:SASL_PLAINTEXT");
    REFUSE("uses SASL_SSL", KRAFT, "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:SASL_SSL");
}

static void test_only_tuning_passes_with_a_note(void **state)
{
    (void)state;
    TRANSLATE("KAFKA_MAX_CONNECTIONS=2147483647", "KAFKA_QUEUED_MAX_REQUEST_BYTES=-1",
              "KAFKA_SSL=false",
              "KAFKA_LOG_CLEANER_IO_MAX_BYTES_PER_SECOND=1.7976931348623157E308");
    assert_value("connections_max", "1000000");
    assert_string_equal(notes.lowered,
                        "KAFKA_MAX_CONNECTIONS, KAFKA_LOG_CLEANER_IO_MAX_BYTES_PER_SECOND");
    assert_string_equal(notes.ignored, "KAFKA_QUEUED_MAX_REQUEST_BYTES, KAFKA_SSL");
    REFUSE("default_partitions", "KAFKA_NUM_PARTITIONS=2147483647");
    REFUSE("with an ACL", "KAFKA_DELETE_TOPIC_ENABLE=false");
    REFUSE("no Java classes", "KAFKA_CREATE_TOPIC_POLICY_CLASS_NAME=a.Policy");
}

static void test_a_fault_names_its_variable(void **state)
{
    (void)state;
    REFUSE("KAFKA_LISTENERS: 'localhost:9092' is not", "KAFKA_LISTENERS=localhost:9092");
    REFUSE("add INSIDE:PLAINTEXT", "KAFKA_LISTENERS=INSIDE://:9092");
    REFUSE("KAFKA_LISTENERS: listener PLAINTEXT: address", "KAFKA_LISTENERS=PLAINTEXT://:port");
    REFUSE("the host nowhere has no address", "KAFKA_LISTENERS=PLAINTEXT://nowhere:9092");
    REFUSE("no listener named 'OUT'", "KAFKA_LISTENERS=PLAINTEXT://:9092",
           "KAFKA_ADVERTISED_LISTENERS=OUT://a:1");
    REFUSE("KAFKA_NUM_PARTITIONS: default_partitions", "KAFKA_NUM_PARTITIONS=many");
    REFUSE("KAFKA_LOG_RETENTION_HOURS: the value 'long'", "KAFKA_LOG_RETENTION_HOURS=long");
    REFUSE("KAFKA_LOG_DIRS: ", "KAFKA_LOG_DIRS=/a,/b");
}

static void test_a_cluster_that_cannot_form_is_refused(void **state)
{
    (void)state;
    REFUSE("KAFKA_PROCESS_ROLES: ", "KAFKA_PROCESS_ROLES=controller");
    REFUSE("KAFKA_CONTROLLER_LISTENER_NAMES", "KAFKA_LISTENERS=PLAINTEXT://:9092",
           "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093");
    REFUSE("KAFKA_CONTROLLER_QUORUM_VOTERS",
           "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=a:9093,b:9093");
    REFUSE("KAFKA_CONTROLLER_QUORUM_VOTERS", "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=a:9093",
           "KAFKA_PROCESS_ROLES=broker");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_without_variables_the_broker_stays_on_loopback),
        cmocka_unit_test(test_listeners_are_joined_by_name_in_any_order),
        cmocka_unit_test(test_advertised_listeners_alone_give_the_ports),
        cmocka_unit_test(test_node_zero_has_the_same_id_on_every_broker),
        cmocka_unit_test(test_configs_under_kafkas_names_are_set),
        cmocka_unit_test(test_the_finest_unit_of_retention_wins),
        cmocka_unit_test(test_other_variables_are_named_in_one_note),
        cmocka_unit_test(test_security_that_is_not_translated_refuses_the_start),
        cmocka_unit_test(test_only_tuning_passes_with_a_note),
        cmocka_unit_test(test_a_fault_names_its_variable),
        cmocka_unit_test(test_a_cluster_that_cannot_form_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, forget);
}

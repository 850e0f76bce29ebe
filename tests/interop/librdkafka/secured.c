/* SPDX-License-Identifier: Apache-2.0
 *
 * secured.c -- the round trip of security.py with librdkafka: secured SETTINGS TOPIC WORD.
 */
#include <librdkafka/rdkafka.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static _Noreturn void fail(const char *reason)
{
    fprintf(stderr, "%s\n", reason);
    _Exit(1);
}

static void on_error(rd_kafka_t *client, int error, const char *reason, void *context)
{
    (void)client;
    (void)error;
    (void)context;
    fail(reason);
}

static void on_delivery(rd_kafka_t *client, const rd_kafka_message_t *message, void *context)
{
    (void)client;
    (void)context;
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        fail(rd_kafka_err2str(message->err));
    }
}

/* Debian's build cannot ask a token server, so the token comes in sasl.oauthbearer.config. */
static void on_token_needed(rd_kafka_t *client, const char *token, void *context)
{
    (void)context;
    char error[512];
    int64_t end_ms = ((int64_t)time(NULL) + 600) * 1000;
    if (rd_kafka_oauthbearer_set_token(client, token, end_ms, "unused", NULL, 0, error,
                                       sizeof error) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        fail(error);
    }
}

static void set(rd_kafka_conf_t *config, const char *key, const char *value)
{
    char error[512];
    if (rd_kafka_conf_set(config, key, value, error, sizeof error) != RD_KAFKA_CONF_OK) {
        fail(error);
    }
}

static rd_kafka_t *make_client(rd_kafka_type_t type, const char *path, const char *group)
{
    FILE *file = fopen(path, "r");
    if (file == NULL) {
        fail("cannot open the settings");
    }
    rd_kafka_conf_t *config = rd_kafka_conf_new();
    char line[1024];
    while (fgets(line, sizeof line, file) != NULL) {
        char *rest = line;
        const char *key = strsep(&rest, "=");
        set(config, key, strsep(&rest, "\n"));
        if (strcmp(key, "sasl.oauthbearer.config") == 0) {
            rd_kafka_conf_set_oauthbearer_token_refresh_cb(config, on_token_needed);
        }
    }
    fclose(file);
    rd_kafka_conf_set_error_cb(config, on_error);
    if (type == RD_KAFKA_PRODUCER) {
        rd_kafka_conf_set_dr_msg_cb(config, on_delivery);
    } else {
        set(config, "group.id", group);
        set(config, "auto.offset.reset", "earliest");
    }
    char error[512];
    rd_kafka_t *client = rd_kafka_new(type, config, error, sizeof error);
    if (client == NULL) {
        fail(error);
    }
    return client;
}

static void read_word(rd_kafka_t *consumer, const char *topic, const char *word)
{
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(topics, topic, RD_KAFKA_PARTITION_UA);
    rd_kafka_poll_set_consumer(consumer);
    rd_kafka_subscribe(consumer, topics);
    rd_kafka_topic_partition_list_destroy(topics);
    for (bool is_found = false; !is_found;) {
        rd_kafka_message_t *message = rd_kafka_consumer_poll(consumer, 1000);
        if (message == NULL) {
            continue;
        }
        if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
            fail(rd_kafka_message_errstr(message));
        }
        is_found =
            message->len == strlen(word) && memcmp(message->payload, word, message->len) == 0;
        rd_kafka_message_destroy(message);
    }
}

int main(int argument_count, char **arguments)
{
    if (argument_count != 4) {
        fail("usage: secured SETTINGS TOPIC WORD");
    }
    const char *topic = arguments[2];
    char *word = arguments[3];
    rd_kafka_t *producer = make_client(RD_KAFKA_PRODUCER, arguments[1], word);
    rd_kafka_resp_err_t error = rd_kafka_producev(
        producer, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_VALUE(word, strlen(word)), RD_KAFKA_V_END);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR) {
        fail(rd_kafka_err2str(error));
    }
    rd_kafka_flush(producer, -1);
    rd_kafka_destroy(producer);
    rd_kafka_t *consumer = make_client(RD_KAFKA_CONSUMER, arguments[1], word);
    read_word(consumer, topic, word);
    rd_kafka_destroy(consumer);
    printf("read %s\n", word);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * load.c -- the benchmark's load generator for every broker that speaks the Kafka protocol.
 *
 *     bench_load produce servers=LIST topic=NAME partitions=N size=BYTES seconds=S|count=N
 *                       [rate=MESSAGES_A_SECOND] [spread=1] [LIBRDKAFKA.PROPERTY=VALUE ...]
 *     bench_load consume servers=LIST topic=NAME partitions=N count=N [LIBRDKAFKA.PROPERTY=VALUE
 * ...]
 *
 * With spread=1 the messages go round all partitions, as keyed ones do; else librdkafka chooses.
 * Latency counts from the time at which a message was due, so a stall is charged to every message
 * that it delayed.  The program prints "ready" when it is connected, and one JSON object at its
 * end.
 */
#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define PATIENCE_MS 60000
#define MESSAGE_BYTES_MAX 65536
#define WARM_PARTITIONS_MAX 100
#define CONSUME_BATCH 1000

struct load {
    rd_kafka_t *client;
    rd_kafka_topic_t *topic;
    size_t size;
    uint64_t rate;          /* messages a second; 0: as many as the broker takes */
    uint64_t count;         /* messages to send; 0: the time decides */
    uint64_t *times_us;     /* with a rate: each message's due time, then its latency */
    atomic_bool is_sending; /* the thread of deliveries runs meanwhile */
};

static char **arguments;

static uint64_t read_clock_us(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static uint64_t now_us(void)
{
    return read_clock_us(CLOCK_MONOTONIC);
}

static _Noreturn void fail(const char *reason)
{
    fprintf(stderr, "bench_load: %s\n", reason);
    _exit(1);
}

/* Returns "" for an argument that is absent. */
static const char *text(const char *key)
{
    size_t length = strlen(key);
    for (char **argument = arguments; *argument != NULL; argument++) {
        if (strncmp(*argument, key, length) == 0 && (*argument)[length] == '=') {
            return *argument + length + 1;
        }
    }
    return "";
}

static uint64_t number(const char *key)
{
    return strtoull(text(key), NULL, 10);
}

static void set(rd_kafka_conf_t *config, const char *key, const char *value)
{
    char error[256];
    if (rd_kafka_conf_set(config, key, value, error, sizeof error) != RD_KAFKA_CONF_OK) {
        fail(error);
    }
}

/* Every argument with a dot in its key is a property of the client. */
static rd_kafka_t *open_client(rd_kafka_type_t type, rd_kafka_conf_t *config)
{
    set(config, "bootstrap.servers", text("servers"));
    for (char **argument = arguments; *argument != NULL; argument++) {
        char key[128];
        snprintf(key, sizeof key, "%.*s", (int)strcspn(*argument, "="), *argument);
        if (strchr(key, '.') != NULL) {
            set(config, key, text(key));
        }
    }
    char error[256];
    rd_kafka_t *client = rd_kafka_new(type, config, error, sizeof error);
    if (client == NULL) {
        fail(error);
    }
    return client;
}

static uint64_t begin_measurement(void)
{
    puts("ready");
    fflush(stdout);
    return now_us();
}

static int compare_times(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

/* Ends the process at once, because closing a client takes long. */
static _Noreturn void report(uint64_t count, uint64_t begin_us, uint64_t *latencies_us)
{
    printf("{\"count\": %llu, \"seconds\": %.6f, \"client_cpu\": %.6f", (unsigned long long)count,
           (double)(now_us() - begin_us) / 1e6,
           (double)read_clock_us(CLOCK_PROCESS_CPUTIME_ID) / 1e6);
    if (latencies_us != NULL) {
        qsort(latencies_us, count, sizeof *latencies_us, compare_times);
        uint64_t median = latencies_us[count / 2];
        uint64_t tail = latencies_us[count * 99 / 100];
        printf(", \"p50\": %.3f, \"p99\": %.3f, \"max\": %.3f", (double)median / 1e3,
               (double)tail / 1e3, (double)latencies_us[count - 1] / 1e3);
    }
    puts("}");
    fflush(stdout);
    _exit(0);
}

static void on_delivery(rd_kafka_t *client, const rd_kafka_message_t *message, void *context)
{
    (void)client;
    (void)context;
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        fail(rd_kafka_err2str(message->err));
    }
    uint64_t *time_us = message->_private;
    if (time_us != NULL) {
        *time_us = now_us() - *time_us;
    }
}

/* Serves each delivery when it arrives, also while the sender sleeps. */
static void *serve_deliveries(void *context)
{
    struct load *load = context;
    while (load->is_sending) {
        rd_kafka_poll(load->client, 5);
    }
    return NULL;
}

static void send_message(struct load *load, int32_t partition, uint64_t *time_us)
{
    static char payload[MESSAGE_BYTES_MAX];
    if (payload[0] == 0) {
        memset(payload, 'x', sizeof payload);
    }
    while (rd_kafka_produce(load->topic, partition, 0, payload, load->size, NULL, 0, time_us) !=
           0) {
        if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) {
            fail(rd_kafka_err2str(rd_kafka_last_error()));
        }
        usleep(500);
    }
}

static void await_deliveries(struct load *load)
{
    if (rd_kafka_flush(load->client, PATIENCE_MS) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        fail("messages stayed without an answer");
    }
}

static void sleep_until(uint64_t due_us)
{
    if (due_us > now_us()) {
        struct timespec until = {.tv_sec = (time_t)(due_us / 1000000),
                                 .tv_nsec = (long)(due_us % 1000000) * 1000};
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
    }
}

/* Returns the number of messages sent. */
static uint64_t send_all(struct load *load, uint64_t begin_us)
{
    uint64_t spread = number("spread") != 0 ? number("partitions") : 0;
    uint64_t end_us = begin_us + number("seconds") * 1000000;
    uint64_t sent = 0;
    for (; load->count > 0 ? sent < load->count : sent % 256 != 0 || now_us() < end_us; sent++) {
        uint64_t *time_us = NULL;
        if (load->times_us != NULL) {
            time_us = &load->times_us[sent];
            *time_us = begin_us + sent * 1000000 / load->rate;
            sleep_until(*time_us);
        }
        send_message(load, spread > 0 ? (int32_t)(sent % spread) : RD_KAFKA_PARTITION_UA, time_us);
    }
    return sent;
}

static _Noreturn void produce(void)
{
    struct load load = {.size = number("size"),
                        .rate = number("rate"),
                        .count = number("count"),
                        .is_sending = true};
    if (load.size > MESSAGE_BYTES_MAX) {
        fail("size is above 65536");
    }
    if (load.rate > 0) {
        load.count = load.rate * number("seconds");
        load.times_us = load.count > 0 ? calloc(load.count, sizeof *load.times_us) : NULL;
    }
    rd_kafka_conf_t *config = rd_kafka_conf_new();
    set(config, "acks", "all");
    rd_kafka_conf_set_dr_msg_cb(config, on_delivery);
    load.client = open_client(RD_KAFKA_PRODUCER, config);
    load.topic = rd_kafka_topic_new(load.client, text("topic"), NULL);
    /* These messages open the connections. */
    for (int32_t i = 0; i < (int32_t)number("partitions") && i < WARM_PARTITIONS_MAX; i++) {
        send_message(&load, i, NULL);
    }
    await_deliveries(&load);

    pthread_t server;
    if (pthread_create(&server, NULL, serve_deliveries, &load) != 0) {
        fail("no thread");
    }
    uint64_t begin_us = begin_measurement();
    uint64_t sent = send_all(&load, begin_us);
    load.is_sending = false;
    pthread_join(server, NULL);
    await_deliveries(&load);
    report(sent, begin_us, load.times_us);
}

static _Noreturn void consume(void)
{
    rd_kafka_t *client = open_client(RD_KAFKA_CONSUMER, rd_kafka_conf_new());
    rd_kafka_topic_t *topic = rd_kafka_topic_new(client, text("topic"), NULL);
    rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
    const rd_kafka_metadata_t *metadata;
    if (rd_kafka_metadata(client, 0, topic, &metadata, PATIENCE_MS) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        fail("no metadata");
    }
    uint64_t begin_us = begin_measurement();
    for (int32_t i = 0; i < (int32_t)number("partitions"); i++) {
        rd_kafka_consume_start_queue(topic, i, 0, queue);
    }
    uint64_t count = 0;
    for (uint64_t wanted = number("count"); count < wanted;) {
        rd_kafka_message_t *messages[CONSUME_BATCH];
        size_t room = wanted - count < CONSUME_BATCH ? wanted - count : CONSUME_BATCH;
        ssize_t got = rd_kafka_consume_batch_queue(queue, PATIENCE_MS, messages, room);
        if (got <= 0) {
            fail("messages are missing");
        }
        for (ssize_t i = 0; i < got; i++, count++) {
            if (messages[i]->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
                fail(rd_kafka_message_errstr(messages[i]));
            }
            rd_kafka_message_destroy(messages[i]);
        }
    }
    report(count, begin_us, NULL);
}

int main(int count, char **values)
{
    if (count > 2) {
        arguments = values + 2;
        if (strcmp(values[1], "produce") == 0) {
            produce();
        }
        if (strcmp(values[1], "consume") == 0) {
            consume();
        }
    }
    fail("usage: bench_load produce|consume KEY=VALUE ...");
}

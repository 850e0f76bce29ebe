/* SPDX-License-Identifier: Apache-2.0
 *
 * load.c -- the benchmark's load generator for every broker that speaks the Kafka protocol.
 *
 *     bench_load produce servers=LIST topic=NAME partitions=N size=BYTES seconds=S|count=N
 *                        [bytes_max=N] [rate=MESSAGES_A_SECOND [consumers=N]] [spread=1]
 *     bench_load consume servers=LIST topic=NAME partitions=N count=N [consumers=N]
 *
 * An argument with a dot in its key is a property of librdkafka, for the producer or the consumers
 * of "consume".  With spread=1 the messages go round all partitions, as keyed ones do; else
 * librdkafka chooses.  A timed load ends early at bytes_max.  Each consumer reads all partitions.
 *
 * Latency counts from the time at which a message was due, so a stall is charged to every message
 * that it delayed.  It ends with the acknowledgement or, with consumers, when each of them has the
 * message; the topic must then be new.  The program prints "ready" when it is connected, and one
 * JSON object at its end.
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

#define PATIENCE_MS 150000
#define MESSAGE_BYTES_MAX 65536
#define WARM_PARTITIONS_MAX 100
#define CONSUME_BATCH 1000
#define CONSUMERS_MAX 100

struct load {
    rd_kafka_t *client;
    rd_kafka_topic_t *topic;
    size_t size;
    uint64_t rate;          /* messages a second; 0: as many as the broker takes */
    uint64_t count;         /* messages to send; 0: the time decides */
    uint64_t *times_us;     /* with a rate: each message's due time, then its latency */
    atomic_bool is_sending; /* the thread of deliveries runs meanwhile */
};

struct consumer {
    rd_kafka_topic_t *topic;
    rd_kafka_queue_t *queue;
    pthread_t thread;
    uint64_t count;         /* messages to read */
    uint64_t *latencies_us; /* NULL unless each message begins with its due time */
};

static char **arguments;

static uint64_t now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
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

static rd_kafka_conf_t *config_of_arguments(void)
{
    rd_kafka_conf_t *config = rd_kafka_conf_new();
    for (char **argument = arguments; *argument != NULL; argument++) {
        char key[128];
        snprintf(key, sizeof key, "%.*s", (int)strcspn(*argument, "="), *argument);
        if (strchr(key, '.') != NULL) {
            set(config, key, text(key));
        }
    }
    return config;
}

static rd_kafka_t *open_client(rd_kafka_type_t type, rd_kafka_conf_t *config)
{
    set(config, "bootstrap.servers", text("servers"));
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
    printf("{\"count\": %llu, \"seconds\": %.6f", (unsigned long long)count,
           (double)(now_us() - begin_us) / 1e6);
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
    if (payload[MESSAGE_BYTES_MAX - 1] == 0) {
        memset(payload, 'x', sizeof payload);
    }
    if (time_us != NULL) {
        memcpy(payload, time_us, sizeof *time_us);
    }
    int flags = time_us != NULL ? RD_KAFKA_MSG_F_COPY : 0;
    while (rd_kafka_produce(load->topic, partition, flags, payload, load->size, NULL, 0, time_us) !=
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
    uint64_t bytes_max = number("bytes_max") != 0 ? number("bytes_max") : UINT64_MAX;
    uint64_t sent = 0;
    for (;
         load->count > 0 ? sent < load->count
                         : sent % 256 != 0 || (now_us() < end_us && sent * load->size < bytes_max);
         sent++) {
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

static void start_thread(pthread_t *thread, void *(*run)(void *), void *context)
{
    if (pthread_create(thread, NULL, run, context) != 0) {
        fail("no thread");
    }
}

static struct consumer open_consumer(rd_kafka_conf_t *config, uint64_t count)
{
    rd_kafka_t *client = open_client(RD_KAFKA_CONSUMER, config);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(client, text("topic"), NULL);
    const rd_kafka_metadata_t *metadata;
    if (rd_kafka_metadata(client, 0, topic, &metadata, PATIENCE_MS) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        fail("no metadata");
    }
    return (struct consumer){.topic = topic, .queue = rd_kafka_queue_new(client), .count = count};
}

static void start_fetching(const struct consumer *consumer)
{
    for (int32_t i = 0; i < (int32_t)number("partitions"); i++) {
        rd_kafka_consume_start_queue(consumer->topic, i, 0, consumer->queue);
    }
}

/* Takes single messages if it times them, because librdkafka waits until a batch is full. */
static void *read_messages(void *context)
{
    const struct consumer *consumer = context;
    uint64_t batch = consumer->latencies_us != NULL ? 1 : CONSUME_BATCH;
    for (uint64_t count = 0; count < consumer->count;) {
        rd_kafka_message_t *messages[CONSUME_BATCH];
        size_t room = consumer->count - count < batch ? consumer->count - count : batch;
        ssize_t got = rd_kafka_consume_batch_queue(consumer->queue, PATIENCE_MS, messages, room);
        if (got <= 0) {
            fail("messages are missing");
        }
        for (ssize_t i = 0; i < got; i++, count++) {
            if (messages[i]->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
                fail(rd_kafka_message_errstr(messages[i]));
            }
            if (consumer->latencies_us != NULL) {
                uint64_t due_us;
                memcpy(&due_us, messages[i]->payload, sizeof due_us);
                consumer->latencies_us[count] = now_us() - due_us;
            }
            rd_kafka_message_destroy(messages[i]);
        }
    }
    return NULL;
}

static void await_consumers(const struct consumer *consumers, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        pthread_join(consumers[i].thread, NULL);
    }
}

/* Starts consumers that have read the topic's earlier messages.  Returns the array of all their
 * latencies. */
static uint64_t *follow(const struct load *load, uint64_t earlier, struct consumer *consumers,
                        uint64_t count)
{
    if (load->times_us == NULL || load->size < sizeof(uint64_t)) {
        fail("consumers need a rate, and a size of 8 or more");
    }
    uint64_t *latencies_us = calloc(count * load->count, sizeof *latencies_us);
    if (latencies_us == NULL) {
        fail("no memory");
    }
    for (uint64_t i = 0; i < count; i++) {
        consumers[i] = open_consumer(rd_kafka_conf_new(), earlier);
        start_fetching(&consumers[i]);
    }
    for (uint64_t i = 0; i < count; i++) {
        read_messages(&consumers[i]);
        consumers[i].count = load->count;
        consumers[i].latencies_us = latencies_us + i * load->count;
        start_thread(&consumers[i].thread, read_messages, &consumers[i]);
    }
    return latencies_us;
}

static _Noreturn void produce(struct consumer *consumers, uint64_t consumer_count)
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
    rd_kafka_conf_t *config = config_of_arguments();
    set(config, "acks", "all");
    rd_kafka_conf_set_dr_msg_cb(config, on_delivery);
    load.client = open_client(RD_KAFKA_PRODUCER, config);
    load.topic = rd_kafka_topic_new(load.client, text("topic"), NULL);
    /* These messages open the connections. */
    uint64_t first_count = 0;
    for (; first_count < number("partitions") && first_count < WARM_PARTITIONS_MAX; first_count++) {
        send_message(&load, (int32_t)first_count, NULL);
    }
    await_deliveries(&load);
    uint64_t *latencies_us =
        consumer_count > 0 ? follow(&load, first_count, consumers, consumer_count) : load.times_us;

    pthread_t server;
    start_thread(&server, serve_deliveries, &load);
    uint64_t begin_us = begin_measurement();
    uint64_t sent = send_all(&load, begin_us);
    load.is_sending = false;
    pthread_join(server, NULL);
    await_deliveries(&load);
    await_consumers(consumers, consumer_count);
    report(consumer_count > 0 ? sent * consumer_count : sent, begin_us, latencies_us);
}

static _Noreturn void consume(struct consumer *consumers, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        consumers[i] = open_consumer(config_of_arguments(), number("count"));
    }
    uint64_t begin_us = begin_measurement();
    for (uint64_t i = 0; i < count; i++) {
        start_fetching(&consumers[i]);
        start_thread(&consumers[i].thread, read_messages, &consumers[i]);
    }
    await_consumers(consumers, count);
    report(count * number("count"), begin_us, NULL);
}

int main(int count, char **values)
{
    if (count > 2) {
        static struct consumer consumers[CONSUMERS_MAX];
        arguments = values + 2;
        uint64_t consumer_count = number("consumers");
        if (consumer_count > CONSUMERS_MAX) {
            fail("consumers is above 100");
        }
        if (strcmp(values[1], "produce") == 0) {
            produce(consumers, consumer_count);
        }
        if (strcmp(values[1], "consume") == 0) {
            consume(consumers, consumer_count > 0 ? consumer_count : 1);
        }
    }
    fail("usage: bench_load produce|consume KEY=VALUE ...");
}

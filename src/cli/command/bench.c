/* SPDX-License-Identifier: Apache-2.0
 *
 * bench.c -- flotilla bench: measures latency and throughput on a topic of its own.
 */
#include "base/memory.h"
#include "base/prng.h"
#include "cli/client/kafka_client.h"
#include "cli/command/command_table.h"
#include "cli/command/topic.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"
#include "io/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define DEFAULT_COUNT_MAX 2000000
#define DEFAULT_BYTES_MAX 500000000
#define ROUND_TRIPS_MAX 1000
#define ROUND_TRIPS_SECONDS 2
#define MESSAGES_BETWEEN_POLLS 1000
#define POLL_MS 100

struct bench {
    const struct tool_options *options;
    char topic[64];
    int64_t partitions;
    int64_t replicas; /* -1: the broker's default */
    int64_t count;
    int64_t size;
    uint8_t *payload;

    int64_t sent;
    int64_t acknowledged;
    int64_t received;
    rd_kafka_resp_err_t error; /* of the last message that failed */

    int round_trip_count;
    double round_trips_ms[ROUND_TRIPS_MAX]; /* sorted in the end */
    double produced_per_second;
    double consumed_per_second;
};

static double now_seconds(void)
{
    return (double)io_monotonic_ns() / 1e9;
}

static bool goes_on(const struct bench *bench)
{
    return bench->error == RD_KAFKA_RESP_ERR_NO_ERROR && !progress_is_interrupted();
}

static void on_delivery(rd_kafka_t *client, const rd_kafka_message_t *message, void *context)
{
    (void)client;
    (void)context;
    struct bench *bench = message->_private;
    if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        bench->acknowledged++;
    } else {
        bench->error = message->err;
    }
}

static void send_message(struct bench *bench, rd_kafka_t *client, rd_kafka_topic_t *topic,
                         int32_t partition)
{
    while (goes_on(bench)) {
        if (rd_kafka_produce(topic, partition, 0, bench->payload, (size_t)bench->size, NULL, 0,
                             bench) == 0) {
            bench->sent++;
            return;
        }
        if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) {
            bench->error = rd_kafka_last_error();
        }
        rd_kafka_poll(client, POLL_MS);
    }
}

static void await_deliveries(struct bench *bench, rd_kafka_t *client)
{
    while (bench->acknowledged < bench->sent && goes_on(bench)) {
        rd_kafka_poll(client, POLL_MS);
    }
}

static void connect_to_leaders(struct bench *bench, rd_kafka_t *client, rd_kafka_topic_t *topic)
{
    for (int32_t i = 0; i < bench->partitions; i++) {
        send_message(bench, client, topic, i);
    }
    await_deliveries(bench, client);
}

static int compare_times(const void *left, const void *right)
{
    double a = *(const double *)left;
    double b = *(const double *)right;
    return (a > b) - (a < b);
}

static void measure_latency(struct bench *bench, rd_kafka_t *client, rd_kafka_topic_t *topic)
{
    progress_show("sending one message at a time");
    connect_to_leaders(bench, client, topic);
    double end = now_seconds() + ROUND_TRIPS_SECONDS;
    do {
        double begin = now_seconds();
        send_message(bench, client, topic, (int32_t)(bench->sent % bench->partitions));
        await_deliveries(bench, client);
        bench->round_trips_ms[bench->round_trip_count++] = (now_seconds() - begin) * 1000;
    } while (bench->round_trip_count < ROUND_TRIPS_MAX && now_seconds() < end);
    qsort(bench->round_trips_ms, (size_t)bench->round_trip_count, sizeof(double), compare_times);
}

static void measure_produce(struct bench *bench, rd_kafka_t *client, rd_kafka_topic_t *topic)
{
    connect_to_leaders(bench, client, topic);
    double begin = now_seconds();
    for (int64_t i = 0; i < bench->count && goes_on(bench); i++) {
        send_message(bench, client, topic, RD_KAFKA_PARTITION_UA);
        if (i % MESSAGES_BETWEEN_POLLS == 0) {
            progress_show("producing: %d %%", (int)(100 * i / bench->count));
            rd_kafka_poll(client, 0);
        }
    }
    await_deliveries(bench, client);
    bench->produced_per_second = (double)bench->count / (now_seconds() - begin);
}

static void on_message(rd_kafka_message_t *message, void *context)
{
    struct bench *bench = context;
    if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
        bench->received++;
    } else {
        bench->error = message->err;
    }
}

static void measure_consume(struct bench *bench, rd_kafka_t *client, rd_kafka_topic_t *topic)
{
    rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
    /* Without this request librdkafka looks for the leaders up to a second later. */
    const rd_kafka_metadata_t *metadata = NULL;
    bench->error = rd_kafka_metadata(client, 0, topic, &metadata, bench->options->timeout_ms);
    double begin = now_seconds();
    for (int32_t i = 0; i < bench->partitions; i++) {
        rd_kafka_consume_start_queue(topic, i, 0, queue);
    }
    int64_t last_ms = units_monotonic_ms();
    while (bench->received < bench->acknowledged && goes_on(bench)) {
        progress_show("consuming: %d %%", (int)(100 * bench->received / bench->acknowledged));
        if (rd_kafka_consume_callback_queue(queue, POLL_MS, on_message, bench) > 0) {
            last_ms = units_monotonic_ms();
        } else if (units_monotonic_ms() - last_ms > bench->options->timeout_ms) {
            bench->error = RD_KAFKA_RESP_ERR__TIMED_OUT;
        }
    }
    bench->consumed_per_second = (double)bench->received / (now_seconds() - begin);
    for (int32_t i = 0; i < bench->partitions; i++) {
        rd_kafka_consume_stop(topic, i);
    }
    rd_kafka_queue_destroy(queue);
    if (metadata != NULL) {
        rd_kafka_metadata_destroy(metadata);
    }
}

/* Runs a measurement with a client of its own.  Returns false after a message. */
static bool measure(struct bench *bench, rd_kafka_type_t type, const char *const *set,
                    void (*measurement)(struct bench *, rd_kafka_t *, rd_kafka_topic_t *))
{
    rd_kafka_t *client =
        tool_client(bench->options, type, set, type == RD_KAFKA_PRODUCER ? on_delivery : NULL);
    if (client == NULL) {
        return false;
    }
    rd_kafka_topic_t *topic = rd_kafka_topic_new(client, bench->topic, NULL);
    measurement(bench, client, topic);
    rd_kafka_topic_destroy(topic);
    rd_kafka_destroy(client);
    if (!goes_on(bench)) {
        return tool_refuse("%s: %s", bench->topic,
                           progress_is_interrupted() ? "interrupted"
                                                     : tool_error_text(bench->error));
    }
    return true;
}

static bool measure_all(struct bench *bench)
{
    char timeout[16];
    snprintf(timeout, sizeof timeout, "%d", bench->options->timeout_ms);
    /* clang-format off */
    const char *const single[] = {"message.timeout.ms", timeout, "linger.ms", "0", NULL};
    const char *const batched[] = {"message.timeout.ms", timeout,
                                   "queue.buffering.max.kbytes", "65536", NULL};
    /* librdkafka pauses for a second whenever a consumer's queue is full. */
    const char *const deep[] = {"queued.min.messages", "10000000",
                                "queued.max.messages.kbytes", "500000",
                                "fetch.wait.max.ms", "10", NULL};
    /* clang-format on */
    return measure(bench, RD_KAFKA_PRODUCER, single, measure_latency) &&
           measure(bench, RD_KAFKA_PRODUCER, batched, measure_produce) &&
           measure(bench, RD_KAFKA_CONSUMER, deep, measure_consume);
}

static json_t *describe_rate(const struct bench *bench, double per_second)
{
    return json_pack("{sI sI}", "messages_per_second", (json_int_t)per_second, "bytes_per_second",
                     (json_int_t)(per_second * (double)bench->size));
}

static void print_rate(const struct bench *bench, const char *name, double per_second)
{
    printf("%s  %s messages/s, %s/s\n", name, units_count((int64_t)per_second).text,
           units_size((int64_t)(per_second * (double)bench->size)).text);
}

static void print_result(const struct bench *bench)
{
    double median = bench->round_trips_ms[bench->round_trip_count / 2];
    double tail = bench->round_trips_ms[bench->round_trip_count * 99 / 100];
    progress_end();
    if (bench->options->json) {
        tool_print_json(json_pack("{ss sI sI so so s{si sf sf}}", "topic", bench->topic, "messages",
                                  (json_int_t)bench->count, "size", (json_int_t)bench->size,
                                  "produce", describe_rate(bench, bench->produced_per_second),
                                  "consume", describe_rate(bench, bench->consumed_per_second),
                                  "latency", "messages", bench->round_trip_count, "p50_ms", median,
                                  "p99_ms", tail));
        return;
    }
    printf("%s messages of %s to %s, acks=all\n", units_count(bench->count).text,
           units_size(bench->size).text, bench->topic);
    print_rate(bench, "produce", bench->produced_per_second);
    print_rate(bench, "consume", bench->consumed_per_second);
    printf("latency  p50 %.2f ms, p99 %.2f ms (%s messages, one at a time)\n", median, tail,
           units_count(bench->round_trip_count).text);
}

static bool read_options(struct bench *bench)
{
    const struct tool_options *options = bench->options;
    if (!tool_take_size(options, "--size", 1, 900000, &bench->size)) {
        return false;
    }
    int64_t fitting = DEFAULT_BYTES_MAX / bench->size;
    bench->count = fitting < DEFAULT_COUNT_MAX ? fitting : DEFAULT_COUNT_MAX;
    return tool_take_number(options, "--count", 1, INT64_MAX / 1000, &bench->count) &&
           tool_take_number(options, "--partitions", 1, 100000, &bench->partitions) &&
           tool_take_number(options, "--replication-factor", 1, 15, &bench->replicas);
}

static int run_bench(const struct tool_options *options)
{
    struct bench bench = {.options = options, .partitions = 6, .replicas = -1, .size = 100};
    if (!read_options(&bench)) {
        return TOOL_USAGE;
    }
    struct prng prng;
    prng_init(&prng, (uint64_t)units_now_ms() ^ (uint64_t)getpid() << 42);
    snprintf(bench.topic, sizeof bench.topic, "flotilla-bench-%08x", (unsigned)prng_next(&prng));
    progress_catch_interrupts();
    if (!topic_create_quietly(options->admin, bench.topic, (int)bench.partitions,
                              (int)bench.replicas)) {
        return TOOL_FAILED;
    }
    bench.payload = memory_allocate((size_t)bench.size);
    for (int64_t i = 0; i < bench.size; i++) {
        bench.payload[i] = (uint8_t)('a' + prng_below(&prng, 26));
    }
    bool is_measured = measure_all(&bench);
    memory_free(bench.payload);
    if (is_measured) {
        print_result(&bench);
    }
    bool is_tidy =
        tool_has_flag(options, "--keep") || topic_delete_quietly(options->admin, bench.topic);
    return is_measured && is_tidy ? TOOL_DONE : TOOL_FAILED;
}

const struct tool_command command_bench = {
    .group = "bench",
    .name = "",
    .usage = "",
    .text = "Measures latency and throughput from this machine.",
    .details = "Makes a topic flotilla-bench-..., fills it, reads it and deletes it.\n"
               "The load slows the cluster's other clients meanwhile.",
    .options = TOOL_OPTIONS({"--size", 's', "BYTES", "size of a message (100)"},
                            {"--count", 'n', "N", "messages to send (2 million, at most 500 MB)"},
                            {"--partitions", 'p', "N", "partitions of the topic (6)"},
                            {"--replication-factor", 'r', "N", "replicas (the broker's default)"},
                            {"--keep", 0, NULL, "do not delete the topic"}),
    .examples = TOOL_EXAMPLES("flotilla bench", "flotilla bench -s 1KiB -p 12"),
    .run = run_bench,
};

/* SPDX-License-Identifier: Apache-2.0
 *
 * delayer.c -- see delayer.h.  The client has one request under way, and never sends a record
 * again.
 */
#include "cluster_sim/delayer.h"

#include "base/crc32c.h"
#include "base/memory.h"
#include "base/murmur2.h"
#include "broker/broker.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/crossing.h"
#include "cluster_sim/rest.h"
#include "delay/due.h"
#include "wire/create_topics.h"
#include "wire/fetch.h"
#include "wire/produce.h"

#include <inttypes.h>
#include <string.h>

#define RECORDS_MAX 4000
#define BATCH_RECORDS_MAX 6
#define VALUE_WORDS_MAX 100
#define REQUEST_MS 2000
#define PAUSE_MS_MAX 80
#define TOPIC_DELAY_MS 1500
#define HEADER_DELAY_MS_MAX 12000
#define CLOCK_ERROR_MS 200 /* of the clocks that are right, with their drift */
#define STEP_MS 2000
#define STEP_KNOWN_MS 3000 /* until pings have told every broker of the step */
#define STEP_LASTS_MS 4000

enum { TARGET, SOURCE, TOPICS };
static const char *const names[TOPICS] = {"due", "due.later"};
static const uint32_t partition_counts[TOPICS] = {3, 2};

struct delayed_record {
    uint64_t due_ms; /* true time of the world */
    uint32_t words;
    uint32_t origin; /* checksum of the header that it has arrived with */
    bool is_acked;
    bool has_arrived;
};

struct sim_delayer {
    struct cluster_sim *sim;
    struct history history; /* only tells the client which topics to ask about */
    struct client *client;
    struct io_timer timer;
    int64_t wall_lead_ms; /* of a right wall clock over the world's time */
    int64_t step_ms;      /* by which all clocks are off now */
    uint64_t stepped_ms;  /* true time of this step */
    uint64_t sent_ms;     /* true time of the last Produce */
    uint32_t topics_made;
    uint32_t partition;   /* of the request under way */
    uint32_t first_sent;  /* the first record in that request */
    int64_t positions[3]; /* in the target */
    uint32_t fetches;
    uint32_t missing; /* acknowledged records that have not arrived */
    uint32_t arrived;
    uint32_t record_count;
    struct delayed_record records[RECORDS_MAX + BATCH_RECORDS_MAX];
};

static uint32_t draw(struct sim_delayer *delayer, uint32_t bound)
{
    return (uint32_t)prng_below(client_prng(delayer->client), bound);
}

static uint64_t true_ms(const struct sim_delayer *delayer)
{
    return sim_world_now_ns(delayer->sim->world) / 1000000;
}

static void pause_a_little(struct sim_delayer *delayer)
{
    struct io_loop *loop = client_loop(delayer->client);
    io_timer_start(loop, &delayer->timer,
                   io_now_ns(loop) + (1 + draw(delayer, PAUSE_MS_MAX)) * 1000000ull);
}

/* ---- Topics ---- */

static void created(void *context, enum client_result result, struct wire_cursor *body)
{
    (void)result;
    (void)body;
    pause_a_little(context);
}

/* Retention would take every record of the delay topic at once. */
static void make_topic(struct sim_delayer *delayer)
{
    uint32_t number = delayer->topics_made;
    const struct cluster_metadata *metadata = rest_metadata(delayer->sim);
    const struct cluster_topic *made =
        metadata != NULL ? cluster_topic_find(metadata, names[number], strlen(names[number]))
                         : NULL;
    if (made != NULL) {
        delayer->history.topics[number].id = made->id;
        delayer->history.topics[number].state = HISTORY_TOPIC_LIVE;
        delayer->topics_made++;
        pause_a_little(delayer);
        return;
    }
    struct create_topics_request_creatable_topic_config configs[2][4 + CROSSING_CONFIGS_MAX] = {
        [TARGET] = {{wire_string_from("retention.ms"), wire_string_from("-1")},
                    {wire_string_from("max.message.bytes"), wire_string_from("1500")},
                    {wire_string_from("segment.bytes"), wire_string_from("8192")}},
        [SOURCE] = {{wire_string_from("retention.ms"), wire_string_from("1")},
                    {wire_string_from("segment.bytes"), wire_string_from("4096")},
                    {wire_string_from("delay.target"), wire_string_from(names[TARGET])},
                    {wire_string_from("delay.ms"), wire_string_from("1500")}}};
    const struct swarm *swarm = &delayer->sim->swarm;
    bool tiers = number == TARGET && swarm->has[SWARM_CROSS];
    int32_t count = number == SOURCE ? 4 : 2 + tiers;
    count += crossing_topic_configs(swarm, tiers, configs[number] + count);
    struct create_topics_request_creatable_topic topic = {.name = wire_string_from(names[number]),
                                                          .num_partitions =
                                                              (int32_t)partition_counts[number],
                                                          .replication_factor = 3,
                                                          .configs = configs[number],
                                                          .configs_count = count};
    const struct create_topics_request body = {
        .topics = &topic, .topics_count = 1, .timeout_ms = REQUEST_MS / 2};
    struct wire_writer writer;
    client_begin(delayer->client, CLIENT_CREATE_TOPICS, &writer);
    create_topics_request_encode(&body, client_version(delayer->client, CLIENT_CREATE_TOPICS),
                                 &writer);
    client_send(delayer->client, client_any_broker(delayer->client), CLIENT_CREATE_TOPICS, &writer,
                REQUEST_MS, created, delayer);
}

/* ---- A step of all clocks ---- */

static void set_step(struct sim_delayer *delayer, int64_t step_ms)
{
    for (uint32_t host = 1; host <= delayer->sim->swarm.brokers; host++) {
        sim_host_jump_wall(delayer->sim->hosts[host], step_ms - delayer->step_ms);
    }
    delayer->step_ms = step_ms;
    delayer->stepped_ms = true_ms(delayer);
}

/* Most clocks must show the step.  A broker that stays down counts with its old time, and would
 * make a majority with a clock that is behind. */
void sim_delayer_step_clocks(struct sim_delayer *delayer)
{
    int64_t right_ms = (int64_t)true_ms(delayer) + delayer->wall_lead_ms;
    if (sim_host_wall_ms(delayer->sim->hosts[1]) + CLOCK_ERROR_MS / 2 >= right_ms) {
        set_step(delayer, ((int64_t)draw(delayer, 3) - 1) * STEP_MS);
    }
}

static bool step_has_lasted(const struct sim_delayer *delayer, uint64_t until_ms, uint64_t span_ms)
{
    return delayer->step_ms != 0 && until_ms >= delayer->stepped_ms + span_ms;
}

static void judge_stamp(const struct sim_delayer *delayer, int64_t stamp_ms)
{
    int64_t later_ms = (int64_t)delayer->sent_ms + delayer->wall_lead_ms +
                       (delayer->step_ms > 0 ? delayer->step_ms : 0);
    if (step_has_lasted(delayer, delayer->sent_ms, STEP_KNOWN_MS) &&
        stamp_ms + CLOCK_ERROR_MS < later_ms) {
        sim_world_fail(delayer->sim->world, "delayed-stamp: record %u, early by %" PRId64 " ms",
                       delayer->first_sent, later_ms - stamp_ms);
    }
}

/* ---- Sending ---- */

static void add_record(struct sim_delayer *delayer, struct wire_batch_writer *writer)
{
    uint32_t number = delayer->record_count++;
    uint32_t value[VALUE_WORDS_MAX] = {number};
    uint32_t kind = draw(delayer, 4);
    int64_t delay_ms =
        draw(delayer, draw(delayer, 2) == 0 && delayer->step_ms == 0 ? HEADER_DELAY_MS_MAX : 300);
    int64_t due_ms = (int64_t)true_ms(delayer) + (kind == 0   ? TOPIC_DELAY_MS
                                                  : kind == 1 ? -delay_ms
                                                              : delay_ms);
    const char *key = kind == 3 ? DELAY_HEADER_AFTER : DELAY_HEADER_AT;
    char text[32];
    int length = kind == 3
                     ? snprintf(text, sizeof text, "%" PRId64 "ms", delay_ms)
                     : snprintf(text, sizeof text, "%" PRId64, due_ms + delayer->wall_lead_ms);
    if (kind == 3 && number % 2 == 0) { /* the leader rewrites such a batch */
        length = snprintf(text, sizeof text, "PT%d.%03dS", (int)(delay_ms / 1000),
                          (int)(delay_ms % 1000));
    }
    delayer->records[number] = (struct delayed_record){.due_ms = due_ms > 0 ? (uint64_t)due_ms : 0,
                                                       .words = 1 + draw(delayer, VALUE_WORDS_MAX)};
    const struct wire_header header = {{(const uint8_t *)key, (int32_t)strlen(key)},
                                       {(const uint8_t *)text, length}};
    const struct wire_record record = {
        .key = {(const uint8_t *)value, number % 3 == 0 ? -1 : (int32_t)sizeof number},
        .value = {(const uint8_t *)value,
                  (int32_t)(delayer->records[number].words * sizeof number)}};
    crossing_add_record(delayer->sim, writer, &record, kind != 0 ? &header : NULL);
}

static void produced(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_delayer *delayer = context;
    struct produce_response response;
    enum wire_error error =
        result == CLIENT_ANSWERED &&
                produce_response_decode(&response, client_version(delayer->client, CLIENT_PRODUCE),
                                        body)
            ? (enum wire_error)response.responses[0].partition_responses[0].error_code
            : WIRE_ERROR_REQUEST_TIMED_OUT;
    bool is_acked = error == WIRE_ERROR_NONE;
    if (error == WIRE_ERROR_INVALID_RECORD) {
        sim_world_fail(delayer->sim->world, "valid-refused: delayed record %u",
                       delayer->first_sent);
    }
    for (uint32_t i = delayer->first_sent; is_acked && i < delayer->record_count; i++) {
        delayer->records[i].is_acked = true;
        delayer->missing++;
    }
    if (is_acked) {
        judge_stamp(delayer, response.responses[0].partition_responses[0].log_append_time_ms);
    } else {
        client_forget_leader(delayer->client, SOURCE, delayer->partition);
    }
    pause_a_little(delayer);
}

static void produce(struct sim_delayer *delayer, uint32_t leader)
{
    struct wire_batch_writer batch;
    wire_batch_writer_begin(&batch, 1);
    delayer->sent_ms = true_ms(delayer);
    delayer->first_sent = delayer->record_count;
    for (uint32_t left = 1 + draw(delayer, BATCH_RECORDS_MAX); left > 0; left--) {
        add_record(delayer, &batch);
    }
    struct buf *bytes = wire_batch_writer_finish(&batch);
    struct produce_request_partition_produce_data partition = {
        .index = (int32_t)delayer->partition,
        .records = {.data = bytes->data, .length = (int32_t)bytes->length_bytes}};
    struct produce_request_topic_produce_data topic = {.name = wire_string_from(names[SOURCE]),
                                                       .topic_id =
                                                           delayer->history.topics[SOURCE].id,
                                                       .partition_data = &partition,
                                                       .partition_data_count = 1};
    const struct produce_request body = {.transactional_id = wire_string_from(NULL),
                                         .acks = -1,
                                         .timeout_ms = REQUEST_MS / 2,
                                         .topic_data = &topic,
                                         .topic_data_count = 1};
    struct wire_writer writer;
    client_begin(delayer->client, CLIENT_PRODUCE, &writer);
    produce_request_encode(&body, client_version(delayer->client, CLIENT_PRODUCE), &writer);
    buf_release(bytes);
    client_send(delayer->client, leader, CLIENT_PRODUCE, &writer, REQUEST_MS, produced, delayer);
}

/* ---- Reading ---- */

static void judge(struct sim_delayer *delayer, const struct wire_record *read)
{
    struct sim_world *world = delayer->sim->world;
    uint32_t number = UINT32_MAX;
    if (read->value.length >= (int32_t)sizeof number) {
        memcpy(&number, read->value.data, sizeof number);
    }
    if (number >= delayer->record_count ||
        (size_t)read->value.length != delayer->records[number].words * sizeof number ||
        (number % 3 == 0
             ? read->key.length != -1
             : murmur2_partition(&number, sizeof number, (int32_t)partition_counts[TARGET]) !=
                   (int32_t)delayer->partition)) {
        sim_world_fail(world, "delayed-astray: record %u in partition %u", number,
                       delayer->partition);
        return;
    }
    struct delayed_record *record = &delayer->records[number];
    uint32_t origin = crc32c(0, read->headers.data, (size_t)read->headers.length);
    if (true_ms(delayer) + CLOCK_ERROR_MS < record->due_ms) {
        sim_world_fail(world, "delayed-early: record %u, by %" PRIu64 " ms", number,
                       record->due_ms - true_ms(delayer));
    }
    if (record->has_arrived && record->origin == origin) {
        sim_world_fail(world, "delayed-twice: record %u", number);
    }
    delayer->missing -= record->is_acked && !record->has_arrived;
    delayer->arrived++;
    record->has_arrived = true;
    record->origin = origin;
}

/* Stops at a damaged batch. */
static void take_batches(struct sim_delayer *delayer, struct wire_records records)
{
    struct wire_batch batch;
    size_t length = records.length > 0 ? (size_t)records.length : 0;
    int64_t *position = &delayer->positions[delayer->partition];
    for (size_t done = 0;
         done < length && wire_batch_read(&batch, records.data + done, length - done) &&
         wire_batch_crc_matches(&batch) && batch.base_offset == *position;
         done += batch.total_bytes) {
        struct wire_record record;
        struct wire_record_reader *reader = wire_record_reader_open(&batch, 0);
        while (wire_record_reader_next(reader, &record)) {
            judge(delayer, &record);
        }
        wire_record_reader_close(reader);
        *position += batch.last_offset_delta + 1;
    }
}

static void fetched(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_delayer *delayer = context;
    struct fetch_response response;
    if (result == CLIENT_ANSWERED &&
        fetch_response_decode(&response, client_version(delayer->client, CLIENT_FETCH), body) &&
        response.responses_count == 1 &&
        response.responses[0].partitions[0].error_code == WIRE_ERROR_NONE) {
        take_batches(delayer, response.responses[0].partitions[0].records);
    } else {
        client_forget_leader(delayer->client, TARGET, delayer->partition);
    }
    pause_a_little(delayer);
}

static void fetch(struct sim_delayer *delayer, uint32_t leader)
{
    struct fetch_request_fetch_partition partition;
    fetch_request_fetch_partition_init(&partition);
    partition.partition = (int32_t)delayer->partition;
    partition.fetch_offset = delayer->positions[delayer->partition];
    partition.partition_max_bytes = 1 << 20;
    struct fetch_request_fetch_topic topic = {.topic = wire_string_from(names[TARGET]),
                                              .topic_id = delayer->history.topics[TARGET].id,
                                              .partitions = &partition,
                                              .partitions_count = 1};
    struct fetch_request body;
    fetch_request_init(&body);
    body.topics = &topic;
    body.topics_count = 1;
    struct wire_writer writer;
    client_begin(delayer->client, CLIENT_FETCH, &writer);
    fetch_request_encode(&body, client_version(delayer->client, CLIENT_FETCH), &writer);
    client_send(delayer->client, leader, CLIENT_FETCH, &writer, REQUEST_MS, fetched, delayer);
}

/* ---- Life ---- */

static void step(struct io_timer *timer)
{
    struct sim_delayer *delayer = container_of(timer, struct sim_delayer, timer);
    if (delayer->topics_made < TOPICS) {
        make_topic(delayer);
        return;
    }
    if (step_has_lasted(delayer, true_ms(delayer), STEP_LASTS_MS)) {
        set_step(delayer, 0);
    }
    bool may_send = delayer->sim->phase == CLUSTER_SIM_SAFETY ||
                    step_has_lasted(delayer, true_ms(delayer), STEP_KNOWN_MS);
    bool sends = may_send && delayer->record_count < RECORDS_MAX && draw(delayer, 3) == 0;
    uint32_t topic = sends ? SOURCE : TARGET;
    delayer->partition = (sends ? draw(delayer, 2) : delayer->fetches++) % partition_counts[topic];
    uint32_t leader = client_leader(delayer->client, topic, delayer->partition);
    if (leader == 0) {
        client_refresh(delayer->client);
        pause_a_little(delayer);
    } else if (sends) {
        produce(delayer, leader);
    } else {
        fetch(delayer, leader);
    }
}

struct sim_delayer *sim_delayer_new(struct cluster_sim *sim)
{
    struct sim_delayer *delayer = memory_allocate_zeroed(sizeof *delayer);
    delayer->sim = sim;
    history_init(&delayer->history, sim->world);
    for (uint32_t i = 0; i < TOPICS; i++) {
        (void)history_topic_add(&delayer->history, names[i], partition_counts[i], 3);
    }
    delayer->client = cluster_sim_add_client(sim, &delayer->history);
    delayer->wall_lead_ms = sim_host_wall_ms(sim->hosts[2]) - (int64_t)true_ms(delayer);
    io_timer_init(&delayer->timer, step);
    pause_a_little(delayer);
    return delayer;
}

void sim_delayer_free(struct sim_delayer *delayer)
{
    io_timer_stop(client_loop(delayer->client), &delayer->timer);
    history_free(&delayer->history);
    memory_free(delayer);
}

bool sim_delayer_has_topics(const struct sim_delayer *delayer)
{
    return delayer->topics_made == TOPICS;
}

bool sim_delayer_is_done(const struct sim_delayer *delayer)
{
    uint64_t waiting = delayer->missing;
    for (uint32_t host = 1; host <= delayer->sim->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(delayer->sim->hosts[host]);
        for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
            waiting += counter_read(&broker_shard_at(broker, i)->stats.delay.waiting);
        }
    }
    return waiting == 0 && delayer->step_ms == 0;
}

uint64_t sim_delayer_arrived(const struct sim_delayer *delayer)
{
    return delayer->arrived;
}

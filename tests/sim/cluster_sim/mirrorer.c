/* SPDX-License-Identifier: Apache-2.0
 *
 * mirrorer.c -- see mirrorer.h.  The client has one request under way.  After a lost response it
 * goes on as if the batches had arrived, like a client whose requests overlap.
 */
#include "cluster_sim/mirrorer.h"

#include "base/memory.h"
#include "cluster/cluster.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/crossing.h"
#include "cluster_sim/rest.h"
#include "wire/create_topics.h"
#include "wire/fetch.h"
#include "wire/incremental_alter_configs.h"
#include "wire/marker.h"
#include "wire/mirror_append.h"
#include "wire/produce.h"

#include <inttypes.h>
#include <string.h>

#define TOPICS 6
#define COPIED 40 /* batches of a source; each has one record, whose value is its number */
#define OWN 3     /* batches after the promotion, with the next numbers */
#define PRODUCERS 3
#define SOURCE_PRODUCER_EPOCH 9
#define VALUE_WORDS 60
#define REQUEST_MS 2000
#define PAUSE_MS_MAX 60
#define RESOURCE_TOPIC 2

static const char *const names[TOPICS] = {"copy0", "copy1", "copy2", "copy3", "copy4", "copy5"};

enum batch_kind { PLAIN, TRANSACTIONAL, COMMIT, ABORT };

struct source_batch {
    int64_t offset;
    enum batch_kind kind;
    int64_t producer_id;
    bool is_visible; /* to read_committed, in the end */
};

/* The work on one topic.  The counts are of batches. */
struct mirror {
    struct source_batch batches[COPIED];
    uint32_t sent;
    uint32_t acked;
    uint32_t read; /* no visible batch below this number is unread */
    uint32_t produced;
    int64_t position;
    bool may_be_promoted;
    bool is_promoted;
};

struct sim_mirrorer {
    struct cluster_sim *sim;
    struct history history; /* only tells the client which topics to ask about */
    struct client *client;
    struct io_timer timer;
    uint32_t topics_made;
    uint32_t topics_begun;
    struct mirror mirror; /* of the newest begun topic */
};

static uint32_t draw(struct sim_mirrorer *mirrorer, uint32_t bound)
{
    return (uint32_t)prng_below(client_prng(mirrorer->client), bound);
}

static uint32_t topic_of(const struct sim_mirrorer *mirrorer)
{
    return mirrorer->topics_begun - 1;
}

static void pause_a_little(struct sim_mirrorer *mirrorer)
{
    struct io_loop *loop = client_loop(mirrorer->client);
    io_timer_start(loop, &mirrorer->timer,
                   io_now_ns(loop) + (1 + draw(mirrorer, PAUSE_MS_MAX)) * 1000000ull);
}

/* Ends a request that has failed, or whose outcome is unknown (REQUEST_TIMED_OUT). */
static void try_again(struct sim_mirrorer *mirrorer, enum wire_error error)
{
    if (!wire_error_is_retriable(error)) {
        sim_world_fail(mirrorer->sim->world, "mirror-refused: %s answers %s",
                       names[topic_of(mirrorer)], wire_error_name(error));
    }
    client_forget_leader(mirrorer->client, topic_of(mirrorer), 0);
}

/* ---- Topics ---- */

static void created(void *context, enum client_result result, struct wire_cursor *body)
{
    (void)result;
    (void)body;
    pause_a_little(context);
}

static void make_topic(struct sim_mirrorer *mirrorer)
{
    const char *name = names[mirrorer->topics_made];
    const struct cluster_metadata *metadata = rest_metadata(mirrorer->sim);
    const struct cluster_topic *made =
        metadata != NULL ? cluster_topic_find(metadata, name, strlen(name)) : NULL;
    if (made != NULL) {
        mirrorer->history.topics[mirrorer->topics_made].id = made->id;
        mirrorer->history.topics[mirrorer->topics_made++].state = HISTORY_TOPIC_LIVE;
        pause_a_little(mirrorer);
        return;
    }
    struct create_topics_request_creatable_topic_config configs[3 + CROSSING_CONFIGS_MAX] = {
        {wire_string_from("mirror.source"), wire_string_from("drawn")},
        {wire_string_from("retention.ms"), wire_string_from("-1")},
        {wire_string_from("segment.bytes"), wire_string_from("1024")}};
    const struct swarm *swarm = &mirrorer->sim->swarm;
    int32_t count = 3 + crossing_topic_configs(swarm, swarm->has[SWARM_CROSS], configs + 3);
    struct create_topics_request_creatable_topic topic = {.name = wire_string_from(name),
                                                          .num_partitions = 1,
                                                          .replication_factor = 3,
                                                          .configs = configs,
                                                          .configs_count = count};
    const struct create_topics_request body = {
        .topics = &topic, .topics_count = 1, .timeout_ms = REQUEST_MS / 2};
    struct wire_writer writer;
    client_begin(mirrorer->client, CLIENT_CREATE_TOPICS, &writer);
    create_topics_request_encode(&body, client_version(mirrorer->client, CLIENT_CREATE_TOPICS),
                                 &writer);
    client_send(mirrorer->client, client_any_broker(mirrorer->client), CLIENT_CREATE_TOPICS,
                &writer, REQUEST_MS, created, mirrorer);
}

/* Gaps stay small, because check_raft.c looks at every index. */
static int64_t draw_gap(struct sim_mirrorer *mirrorer)
{
    uint32_t kind = draw(mirrorer, 30);
    return kind == 0 ? draw(mirrorer, 1000) : kind < 8 ? draw(mirrorer, 5) : 0;
}

static void begin_topic(struct sim_mirrorer *mirrorer)
{
    struct mirror *mirror = &mirrorer->mirror;
    *mirror = (struct mirror){.position = draw_gap(mirrorer)};
    mirrorer->topics_begun++;
    int64_t offset = mirror->position;
    for (uint32_t i = 0; i < COPIED; i++) {
        uint32_t kind = draw(mirrorer, 8);
        mirror->batches[i] = (struct source_batch){offset, kind <= ABORT ? kind : kind % 2,
                                                   1 + draw(mirrorer, PRODUCERS), false};
        offset += 1 + draw_gap(mirrorer);
    }
    bool commits[1 + PRODUCERS] = {false};
    for (uint32_t i = COPIED; i-- > 0;) {
        struct source_batch *batch = &mirror->batches[i];
        if (batch->kind == COMMIT || batch->kind == ABORT) {
            commits[batch->producer_id] = batch->kind == COMMIT;
        } else {
            batch->is_visible = batch->kind == PLAIN || commits[batch->producer_id];
        }
    }
}

static struct buf *numbered(uint32_t number)
{
    const uint32_t value[VALUE_WORDS] = {number};
    return wire_batch_build(NULL, -1, value, sizeof value, 1);
}

/* Unlike the source's batches, these must pass schema validation. */
static struct buf *own_numbered(const struct sim_mirrorer *mirrorer, uint32_t number)
{
    const uint32_t value[VALUE_WORDS] = {number};
    const struct wire_record record = {.key.length = -1,
                                       .value = {(const uint8_t *)value, sizeof value}};
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, 1);
    crossing_add_record(mirrorer->sim, &writer, &record, NULL);
    return wire_batch_writer_finish(&writer);
}

/* ---- Copying ---- */

static int64_t end_before(const struct mirror *mirror, uint32_t number)
{
    return number == 0 ? 0 : mirror->batches[number - 1].offset + 1;
}

static void write_source_batch(const struct mirror *mirror, uint32_t number,
                               struct wire_writer *writer)
{
    const struct source_batch *batch = &mirror->batches[number];
    const struct wire_marker marker = {.producer_id = batch->producer_id,
                                       .producer_epoch = SOURCE_PRODUCER_EPOCH,
                                       .is_commit = batch->kind == COMMIT};
    struct buf *bytes = batch->kind >= COMMIT ? wire_marker_build(&marker, 1) : numbered(number);
    if (batch->kind == TRANSACTIONAL) {
        wire_batch_set_transactional(bytes, batch->producer_id, SOURCE_PRODUCER_EPOCH);
    }
    wire_batch_stamp(bytes->data, batch->offset, (int32_t)(number / 8));
    wire_write_raw(writer, bytes->data, bytes->length_bytes);
    buf_release(bytes);
}

static void copied(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_mirrorer *mirrorer = context;
    struct mirror *mirror = &mirrorer->mirror;
    struct mirror_append_response response;
    enum wire_error error =
        result == CLIENT_ANSWERED && mirror_append_response_decode(&response, 0, body)
            ? (enum wire_error)response.topics[0].partitions[0].error_code
            : WIRE_ERROR_REQUEST_TIMED_OUT;
    if (error == WIRE_ERROR_NONE && mirror->produced > 0) {
        sim_world_fail(mirrorer->sim->world, "mirror-mixed: a promoted topic takes MirrorAppend");
    } else if (error == WIRE_ERROR_NONE) {
        mirror->acked = mirror->sent;
    } else if (error == WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER && mirror->acked < COPIED) {
        mirror->sent = mirror->acked;
    } else if (error != WIRE_ERROR_INVALID_TOPIC_EXCEPTION || !mirror->may_be_promoted) {
        try_again(mirrorer, error);
    }
    pause_a_little(mirrorer);
}

/* Repeats some batches now and then.  The source deletes what the reader has passed. */
static void copy(struct sim_mirrorer *mirrorer, uint32_t leader)
{
    struct mirror *mirror = &mirrorer->mirror;
    uint32_t first = mirror->sent - (draw(mirrorer, 4) == 0 ? draw(mirrorer, mirror->sent + 1) : 0);
    uint32_t end = mirror->sent + draw(mirrorer, 5);
    mirror->sent = end < COPIED ? end : COPIED;
    struct wire_writer batches;
    wire_writer_init(&batches, 4096);
    for (uint32_t i = first; i < mirror->sent; i++) {
        write_source_batch(mirror, i, &batches);
    }
    struct buf *bytes = wire_writer_take(&batches);
    struct mirror_append_request_partition partition = {
        .from_offset = end_before(mirror, first),
        .records = {.data = bytes->data, .length = (int32_t)bytes->length_bytes},
        .log_start_offset = draw(mirrorer, 3) == 0 ? mirror->position : -1};
    struct mirror_append_request_topic topic = {wire_string_from(names[topic_of(mirrorer)]),
                                                wire_string_from("drawn"), &partition, 1};
    const struct mirror_append_request body = {REQUEST_MS / 2, &topic, 1};
    struct wire_writer writer;
    client_begin(mirrorer->client, CLIENT_MIRROR_APPEND, &writer);
    mirror_append_request_encode(&body, 0, &writer);
    buf_release(bytes);
    client_send(mirrorer->client, leader, CLIENT_MIRROR_APPEND, &writer, REQUEST_MS, copied,
                mirrorer);
}

/* ---- Promoting and producing ---- */

static void promoted(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_mirrorer *mirrorer = context;
    struct incremental_alter_configs_response response;
    mirrorer->mirror.is_promoted =
        result == CLIENT_ANSWERED &&
        incremental_alter_configs_response_decode(
            &response, client_version(mirrorer->client, CLIENT_ALTER_CONFIGS), body) &&
        response.responses[0].error_code == WIRE_ERROR_NONE;
    pause_a_little(mirrorer);
}

static void promote(struct sim_mirrorer *mirrorer)
{
    struct incremental_alter_configs_request_alterable_config config = {
        .name = wire_string_from("mirror.source"), .config_operation = CLUSTER_CONFIG_DELETE};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = RESOURCE_TOPIC,
        .resource_name = wire_string_from(names[topic_of(mirrorer)]),
        .configs = &config,
        .configs_count = 1};
    const struct incremental_alter_configs_request body = {.resources = &resource,
                                                           .resources_count = 1};
    struct wire_writer writer;
    mirrorer->mirror.may_be_promoted = true;
    client_begin(mirrorer->client, CLIENT_ALTER_CONFIGS, &writer);
    incremental_alter_configs_request_encode(
        &body, client_version(mirrorer->client, CLIENT_ALTER_CONFIGS), &writer);
    client_send(mirrorer->client, client_any_broker(mirrorer->client), CLIENT_ALTER_CONFIGS,
                &writer, REQUEST_MS, promoted, mirrorer);
}

/* A broker whose metadata is behind still refuses the batch after the promotion. */
static void produced(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_mirrorer *mirrorer = context;
    struct produce_response response;
    enum wire_error error =
        result == CLIENT_ANSWERED &&
                produce_response_decode(&response, client_version(mirrorer->client, CLIENT_PRODUCE),
                                        body)
            ? (enum wire_error)response.responses[0].partition_responses[0].error_code
            : WIRE_ERROR_REQUEST_TIMED_OUT;
    if (error == WIRE_ERROR_NONE && !mirrorer->mirror.may_be_promoted) {
        sim_world_fail(mirrorer->sim->world, "mirror-mixed: a mirror topic takes Produce");
    } else if (error == WIRE_ERROR_NONE) {
        mirrorer->mirror.produced++;
    } else {
        try_again(mirrorer, error == WIRE_ERROR_INVALID_TOPIC_EXCEPTION
                                ? WIRE_ERROR_NOT_LEADER_OR_FOLLOWER
                                : error);
    }
    pause_a_little(mirrorer);
}

/* Each batch has a producer of its own, whose id the source has used with a later epoch. */
static void produce(struct sim_mirrorer *mirrorer, uint32_t leader)
{
    struct buf *bytes = own_numbered(mirrorer, COPIED + mirrorer->mirror.produced);
    wire_batch_set_producer(bytes, 1 + mirrorer->mirror.produced, 0);
    struct produce_request_partition_produce_data partition = {
        .records = {.data = bytes->data, .length = (int32_t)bytes->length_bytes}};
    struct produce_request_topic_produce_data topic = {
        .name = wire_string_from(names[topic_of(mirrorer)]),
        .topic_id = mirrorer->history.topics[topic_of(mirrorer)].id,
        .partition_data = &partition,
        .partition_data_count = 1};
    const struct produce_request body = {.transactional_id = wire_string_from(NULL),
                                         .acks = -1,
                                         .timeout_ms = REQUEST_MS / 2,
                                         .topic_data = &topic,
                                         .topic_data_count = 1};
    struct wire_writer writer;
    client_begin(mirrorer->client, CLIENT_PRODUCE, &writer);
    produce_request_encode(&body, client_version(mirrorer->client, CLIENT_PRODUCE), &writer);
    buf_release(bytes);
    client_send(mirrorer->client, leader, CLIENT_PRODUCE, &writer, REQUEST_MS, produced, mirrorer);
}

/* ---- Reading ---- */

static void judge(struct sim_mirrorer *mirrorer, const struct wire_batch *batch)
{
    struct mirror *mirror = &mirrorer->mirror;
    while (mirror->read < COPIED && !mirror->batches[mirror->read].is_visible) {
        mirror->read++;
    }
    struct buf *expected =
        mirror->read < COPIED ? numbered(mirror->read) : own_numbered(mirrorer, mirror->read);
    if (batch->total_bytes != expected->length_bytes ||
        memcmp(batch->data + WIRE_BATCH_HEAD_BYTES, expected->data + WIRE_BATCH_HEAD_BYTES,
               batch->total_bytes - WIRE_BATCH_HEAD_BYTES) != 0 ||
        (mirror->read < COPIED && batch->base_offset != mirror->batches[mirror->read].offset)) {
        sim_world_fail(mirrorer->sim->world,
                       "mirror-differs: offset %" PRId64 " of %s is not batch %u",
                       batch->base_offset, names[topic_of(mirrorer)], mirror->read);
    }
    buf_release(expected);
    mirror->read++;
}

/* Skips aborted batches as Kafka's consumer does.  Stops at a damaged batch. */
static void take_batches(struct sim_mirrorer *mirrorer,
                         const struct fetch_response_partition_data *data)
{
    int64_t ended[1 + PRODUCERS] = {0}; /* offset of the newest abort marker in the data */
    size_t length = data->records.length > 0 ? (size_t)data->records.length : 0;
    struct wire_batch batch;
    struct wire_marker marker;
    for (size_t at = 0;
         at < length && wire_batch_read(&batch, data->records.data + at, length - at) &&
         wire_batch_crc_matches(&batch);
         at += batch.total_bytes) {
        bool is_aborted = false;
        for (int32_t i = 0;
             wire_batch_is_transactional(&batch) && i < data->aborted_transactions_count; i++) {
            const struct fetch_response_aborted_transaction *aborted =
                &data->aborted_transactions[i];
            is_aborted = is_aborted || (aborted->producer_id == batch.producer_id &&
                                        aborted->first_offset >= ended[batch.producer_id] &&
                                        aborted->first_offset <= batch.base_offset);
        }
        if (wire_marker_read(&marker, &batch)) {
            ended[batch.producer_id] =
                marker.is_commit ? ended[batch.producer_id] : batch.base_offset;
        } else if (batch.record_count > 0 && !is_aborted) {
            judge(mirrorer, &batch);
        }
        mirrorer->mirror.position = batch.base_offset + batch.last_offset_delta + 1;
    }
}

static void fetched(void *context, enum client_result result, struct wire_cursor *body)
{
    struct sim_mirrorer *mirrorer = context;
    struct fetch_response response;
    if (result == CLIENT_ANSWERED &&
        fetch_response_decode(&response, client_version(mirrorer->client, CLIENT_FETCH), body) &&
        response.responses_count == 1 &&
        response.responses[0].partitions[0].error_code == WIRE_ERROR_NONE) {
        take_batches(mirrorer, &response.responses[0].partitions[0]);
    } else {
        client_forget_leader(mirrorer->client, topic_of(mirrorer), 0);
    }
    pause_a_little(mirrorer);
}

static void fetch(struct sim_mirrorer *mirrorer, uint32_t leader)
{
    struct fetch_request_fetch_partition partition;
    fetch_request_fetch_partition_init(&partition);
    partition.fetch_offset = mirrorer->mirror.position;
    partition.partition_max_bytes = 1 << 20;
    struct fetch_request_fetch_topic topic = {.topic = wire_string_from(names[topic_of(mirrorer)]),
                                              .topic_id =
                                                  mirrorer->history.topics[topic_of(mirrorer)].id,
                                              .partitions = &partition,
                                              .partitions_count = 1};
    struct fetch_request body;
    fetch_request_init(&body);
    body.isolation_level = 1;
    body.topics = &topic;
    body.topics_count = 1;
    struct wire_writer writer;
    client_begin(mirrorer->client, CLIENT_FETCH, &writer);
    fetch_request_encode(&body, client_version(mirrorer->client, CLIENT_FETCH), &writer);
    client_send(mirrorer->client, leader, CLIENT_FETCH, &writer, REQUEST_MS, fetched, mirrorer);
}

/* ---- Life ---- */

/* One step in ten is out of turn: a produce before the promotion, or a copy after it. */
static void work(struct sim_mirrorer *mirrorer, uint32_t leader)
{
    const struct mirror *mirror = &mirrorer->mirror;
    uint32_t choice = draw(mirrorer, 10);
    bool copies = (mirror->acked < COPIED) != (choice == 0);
    if (choice >= 6 || mirror->produced == OWN) {
        fetch(mirrorer, leader);
    } else if (copies) {
        copy(mirrorer, leader);
    } else if (mirror->acked == COPIED && !mirror->is_promoted) {
        promote(mirrorer);
    } else {
        produce(mirrorer, leader);
    }
}

static void step(struct io_timer *timer)
{
    struct sim_mirrorer *mirrorer = container_of(timer, struct sim_mirrorer, timer);
    if (mirrorer->topics_made < TOPICS) {
        make_topic(mirrorer);
        return;
    }
    if (sim_mirrorer_is_done(mirrorer) && mirrorer->topics_begun < TOPICS &&
        mirrorer->sim->phase == CLUSTER_SIM_SAFETY) {
        begin_topic(mirrorer);
    }
    if (sim_mirrorer_is_done(mirrorer)) {
        pause_a_little(mirrorer);
        return;
    }
    uint32_t leader = client_leader(mirrorer->client, topic_of(mirrorer), 0);
    if (leader != 0) {
        work(mirrorer, leader);
    } else {
        client_refresh(mirrorer->client);
        pause_a_little(mirrorer);
    }
}

struct sim_mirrorer *sim_mirrorer_new(struct cluster_sim *sim)
{
    struct sim_mirrorer *mirrorer = memory_allocate_zeroed(sizeof *mirrorer);
    mirrorer->sim = sim;
    history_init(&mirrorer->history, sim->world);
    for (uint32_t i = 0; i < TOPICS; i++) {
        (void)history_topic_add(&mirrorer->history, names[i], 1, 3);
    }
    mirrorer->client = cluster_sim_add_client(sim, &mirrorer->history);
    io_timer_init(&mirrorer->timer, step);
    pause_a_little(mirrorer);
    return mirrorer;
}

void sim_mirrorer_free(struct sim_mirrorer *mirrorer)
{
    io_timer_stop(client_loop(mirrorer->client), &mirrorer->timer);
    history_free(&mirrorer->history);
    memory_free(mirrorer);
}

bool sim_mirrorer_has_topics(const struct sim_mirrorer *mirrorer)
{
    return mirrorer->topics_made == TOPICS;
}

bool sim_mirrorer_is_done(const struct sim_mirrorer *mirrorer)
{
    return mirrorer->topics_begun == 0 || mirrorer->mirror.read == COPIED + OWN;
}

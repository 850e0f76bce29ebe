/* SPDX-License-Identifier: Apache-2.0
 *
 * fleet.c -- sets up a world, lets its fault strike, and checks the rules of fleet.h.
 */
#include "cluster_sim/lasting/fleet.h"

#include "balance/layout.h"
#include "base/memory.h"
#include "broker/config/config_table.h"
#include "broker/config/config_value.h"
#include "broker/config/memory_budget.h"
#include "cluster_sim/check.h"
#include "cluster_sim/consumer.h"
#include "cluster_sim/lasting/inspection.h"
#include "cluster_sim/producer.h"
#include "wire/create_topics.h"

#include <inttypes.h>
#include <string.h>

#define PARTITIONS HISTORY_PARTITIONS_MAX
#define STEP_NS (50 * FLEET_MS)
#define PROBE_NS (500 * FLEET_MS)
#define ONE_APPEND_BYTES (4 << 20)
#define SEEDS_A_FAULT 1000000
#define FAULTS_IN_TURN 12
#define REST_SECONDS 10
#define PROBE_BATCH_BYTES_MAX 100
#define QUIET_BYTES_A_BROKER_SECOND 40000ULL

enum { PROBE_CLIENT, BULK_CLIENT, LAST_CLIENT, CLIENTS };

/* Racks are runs of ids, so in a large fleet all founders share one. */
uint32_t fleet_rack(const struct fleet *fleet, uint32_t broker_id)
{
    return (broker_id - 1) * FLEET_RACKS / fleet->size;
}

void fleet_start(struct fleet *fleet, uint32_t broker_id)
{
    sim_host_start_broker(sim_host_at(fleet->world, broker_id), &fleet->configs[broker_id]);
}

/* ---- Time ---- */

static void send_probes(struct fleet *fleet)
{
    uint64_t now_ns = sim_world_now_ns(fleet->world);
    if (fleet->probe == NULL || !sim_producer_is_ready(fleet->probe) ||
        now_ns < fleet->probe_due_ns) {
        return;
    }
    fleet->probe_due_ns = now_ns + PROBE_NS;
    for (uint32_t i = 0; i < fleet->history.topic_count * PARTITIONS; i++) {
        sim_producer_send_one(fleet->probe, i / PARTITIONS, i % PARTITIONS);
    }
}

static void check_brokers(struct fleet *fleet)
{
    for (uint32_t id = 1; id <= fleet->size; id++) {
        struct sim_host *host = sim_host_at(fleet->world, id);
        if (inspect_unflushed_excess(host) > ONE_APPEND_BYTES) {
            sim_world_fail(fleet->world,
                           "memory: broker %u has %" PRId64 " unflushed bytes too many", id,
                           inspect_unflushed_excess(host));
        }
        if (sim_host_end(host) == SIM_END_ABANDONED || sim_host_end(host) == SIM_END_REFUSED) {
            sim_world_fail(fleet->world, "broker %u has ended: %s", id, sim_host_end_reason(host));
        }
    }
}

bool fleet_pass(struct fleet *fleet, uint64_t ns)
{
    for (uint64_t passed = 0; passed < ns && sim_world_failure(fleet->world) == NULL;
         passed += STEP_NS) {
        send_probes(fleet);
        (void)sim_world_run_until(fleet->world, sim_world_now_ns(fleet->world) + STEP_NS);
        check_brokers(fleet);
    }
    return sim_world_failure(fleet->world) == NULL;
}

bool fleet_await(struct fleet *fleet, bool (*holds)(struct fleet *fleet), uint32_t seconds_max,
                 const char *finding)
{
    uint64_t end_ns = sim_world_now_ns(fleet->world) + seconds_max * FLEET_SECOND;
    while (fleet_pass(fleet, STEP_NS) && !holds(fleet)) {
        if (sim_world_now_ns(fleet->world) >= end_ns) {
            sim_world_fail(fleet->world, "%s within %u s", finding, seconds_max);
        }
    }
    return sim_world_failure(fleet->world) == NULL;
}

void fleet_load(struct fleet *fleet, uint32_t kilobytes_a_second)
{
    const struct producer_options options = {.is_idempotent = true,
                                             .acks = -1,
                                             .mean_ms = 10,
                                             .records_max = 1,
                                             .record_bytes_max = 20 * kilobytes_a_second,
                                             .window = 5,
                                             .timeout_ms = 5000};
    fleet->bulk = sim_producer_new(fleet->clients[BULK_CLIENT], &options);
}

void fleet_saturate(struct fleet *fleet, uint32_t partitions)
{
    uint64_t end_ns = sim_world_now_ns(fleet->world) + 20 * FLEET_SECOND;
    const struct producer_options options = {.is_idempotent = true,
                                             .acks = -1,
                                             .mean_ms = 1000,
                                             .records_max = 1,
                                             .record_bytes_max = 160000,
                                             .window = 5,
                                             .timeout_ms = 5000};
    if (fleet->bulk == NULL) {
        fleet->bulk = sim_producer_new(fleet->clients[BULK_CLIENT], &options);
    }
    while (fleet_pass(fleet, STEP_NS) && sim_world_now_ns(fleet->world) < end_ns) {
        bool is_due = sim_producer_is_ready(fleet->bulk) && sim_producer_is_done(fleet->bulk);
        for (uint32_t i = 0; is_due && i < options.window * partitions; i++) {
            sim_producer_send_one(fleet->bulk, 0, i % partitions);
        }
    }
}

/* ---- Setting up ---- */

static void configure(struct fleet *fleet, uint32_t id, uint32_t shards)
{
    struct broker_config *config = &fleet->configs[id];
    const char rack[] = {(char)('a' + fleet_rack(fleet, id)), 0};
    sim_broker_config(config, sim_host_new(fleet->world, id), 3, shards);
    config_text_set(&config->rack, rack);
    config->auto_balance = AUTO_BALANCE_ALL;
    config->auto_balance_interval_ms = 5000;
    config->dead_broker_ms = 20000;
    config->leader_balance_delay_ms = 2000;
    config->catch_up_bytes_per_second = fleet->fault->shape == FLEET_WITHOUT_VICTIM ? 30000 : 0;
    config->disk_reserve_bytes = 256 << 20;
    memory_budget_apply(config, 2 * MEMORY_BUDGET_BYTES_MIN, UINT64_MAX);
}

static void created(void *context, enum client_result result, struct wire_cursor *body)
{
    struct fleet *fleet = context;
    struct history_topic *topic = &fleet->history.topics[fleet->history.topic_count - 1];
    struct create_topics_response response;
    if (result == CLIENT_ANSWERED &&
        create_topics_response_decode(&response, CREATE_TOPICS_VERSION_MAX, body) &&
        response.topics[0].error_code == WIRE_ERROR_NONE) {
        topic->id = response.topics[0].topic_id;
        topic->state = HISTORY_TOPIC_LIVE;
        topic->keeps_everything = true;
        fleet->is_creating = false;
    }
}

static bool has_created(struct fleet *fleet)
{
    return !fleet->is_creating;
}

static bool create_topic(struct fleet *fleet)
{
    struct client *client = fleet->clients[LAST_CLIENT];
    char name[HISTORY_TOPIC_NAME_SIZE];
    snprintf(name, sizeof name, "t%u", fleet->history.topic_count);
    (void)history_topic_add(&fleet->history, name, PARTITIONS, 3);
    struct create_topics_request_creatable_topic topic = {
        .name = wire_string_from(name), .num_partitions = PARTITIONS, .replication_factor = 3};
    const struct create_topics_request body = {
        .topics = &topic, .topics_count = 1, .timeout_ms = 5000};
    struct wire_writer writer;
    client_begin(client, CLIENT_CREATE_TOPICS, &writer);
    create_topics_request_encode(&body, CREATE_TOPICS_VERSION_MAX, &writer);
    client_send(client, fleet->witness, CLIENT_CREATE_TOPICS, &writer, 5000, created, fleet);
    fleet->is_creating = true;
    return fleet_await(fleet, has_created, 5, "setup: a topic is not created");
}

static bool are_ready(struct fleet *fleet)
{
    for (uint32_t id = 1; id <= fleet->size; id++) {
        struct sim_host *host = sim_host_at(fleet->world, id);
        if (sim_host_starts(host) > 0 && !inspect_is_ready(host)) {
            return false;
        }
    }
    return true;
}

static void draw(struct fleet *fleet, uint64_t seed)
{
    static const uint32_t sizes[] = {3, 3, 3, 4, 5, 6, 6, 9, 9, 12, 18, FLEET_BROKERS_MAX};
    prng_init(&fleet->prng, seed % SEEDS_A_FAULT);
    fleet->fault =
        &lasting_faults[seed < SEEDS_A_FAULT ? seed % FAULTS_IN_TURN
                                             : (seed / SEEDS_A_FAULT - 1) % lasting_fault_count];
    do {
        fleet->size = sizes[prng_below(&fleet->prng, sizeof sizes / sizeof sizes[0])];
        fleet->victim = 1 + (uint32_t)prng_below(&fleet->prng, fleet->size);
        fleet->witness = 1 + (uint32_t)prng_below(&fleet->prng, fleet->size);
    } while (fleet->size < fleet->fault->size_min ||
             (fleet->fault->shape >= FLEET_OF_THREE && fleet->size > 3) ||
             (fleet->fault->shape == FLEET_WITHOUT_VICTIM && fleet->victim <= 3) ||
             fleet_rack(fleet, fleet->victim) == fleet_rack(fleet, fleet->witness));
}

static bool set_up(struct fleet *fleet)
{
    uint32_t shards =
        fleet->fault->shape == FLEET_SMALLEST ? 1 : 1 + (uint32_t)prng_below(&fleet->prng, 3);
    for (uint32_t id = 1; id <= fleet->size; id++) {
        configure(fleet, id, shards);
        if (id != fleet->victim || fleet->fault->shape != FLEET_WITHOUT_VICTIM) {
            fleet_start(fleet, id);
        }
    }
    for (uint32_t i = 0; i < CLIENTS; i++) {
        fleet->clients[i] =
            client_new(fleet->world, SIM_HOSTS_MAX - i, fleet->size, &fleet->history, NULL);
        client_be_wary(fleet->clients[i]);
    }
    bool is_up = fleet_await(fleet, are_ready, 20, "setup: the brokers are not ready");
    while (is_up && fleet->history.topic_count < 2 + fleet->size / PARTITIONS) {
        is_up = create_topic(fleet);
    }
    const struct producer_options options = {.is_idempotent = true,
                                             .acks = -1,
                                             .mean_ms = 1000,
                                             .records_max = 1,
                                             .record_bytes_max = 16,
                                             .window = 5,
                                             .timeout_ms = 2 * fleet->fault->write_ms_max + 1000};
    fleet->probe = sim_producer_new(fleet->clients[PROBE_CLIENT], &options);
    return fleet_pass(fleet, 12 * FLEET_SECOND);
}

/* ---- Rules ---- */

void fleet_check_health(struct fleet *fleet, const char *problem)
{
    char text[INSPECTION_TEXT_BYTES];
    inspect_health(fleet->world, fleet->witness, text);
    if (problem != NULL ? strstr(text, problem) == NULL : strcmp(text, "[]") != 0) {
        sim_world_fail(fleet->world, "health: expected %s, but it says %s",
                       problem != NULL ? problem : "no problem", text);
    }
}

static void check_liveness(struct fleet *fleet, uint64_t struck_ns)
{
    uint64_t grace_end_ns = struck_ns + fleet->fault->grace_ms * FLEET_MS;
    uint32_t judged = 0;
    for (uint32_t i = 0; i < fleet->history.value_count; i++) {
        const struct history_value *value = &fleet->history.values[i];
        uint64_t done_ns =
            value->fate == HISTORY_ACKED ? value->done_ns : sim_world_now_ns(fleet->world);
        uint64_t due_ns = (value->sent_ns > grace_end_ns ? value->sent_ns : grace_end_ns) +
                          fleet->fault->write_ms_max * FLEET_MS;
        judged += value->sent_ns > grace_end_ns;
        if (done_ns > due_ns) {
            sim_world_fail(fleet->world, "liveness: a write to t%u-%u at %.3f s has taken %.3f s",
                           value->topic, value->partition, (double)value->sent_ns / 1e9,
                           (double)(done_ns - value->sent_ns) / 1e9);
        }
    }
    if (judged < fleet->history.topic_count * PARTITIONS) {
        sim_world_fail(fleet->world, "liveness: only %u writes were sent", judged);
    }
}

static void check_rest(struct fleet *fleet)
{
    struct sim_host *witness = sim_host_at(fleet->world, fleet->witness);
    struct sim_network_stats before;
    struct sim_network_stats after;
    uint64_t changes = inspect_metadata(witness, 0).changes;
    sim_network_stats(fleet->world, &before);
    if (!fleet_pass(fleet, REST_SECONDS * FLEET_SECOND)) {
        return;
    }
    sim_network_stats(fleet->world, &after);
    if (inspect_metadata(witness, 0).changes != changes ||
        inspect_metadata(witness, 0).moving > 0) {
        sim_world_fail(fleet->world, "rest: leaders or replicas still move");
    }
    if (after.bytes - before.bytes > QUIET_BYTES_A_BROKER_SECOND * REST_SECONDS * fleet->size) {
        sim_world_fail(fleet->world, "rest: the network has carried %" PRIu64 " bytes",
                       after.bytes - before.bytes);
    }
}

static bool has_read_all(struct fleet *fleet)
{
    for (uint32_t i = 0; i < fleet->history.topic_count * PARTITIONS; i++) {
        if (sim_consumer_position(fleet->reader, i / PARTITIONS, i % PARTITIONS) <=
            history_partition(&fleet->history, i / PARTITIONS, i % PARTITIONS)->acked_max) {
            return false;
        }
    }
    return true;
}

static void check_safety(struct fleet *fleet)
{
    fleet->probe_due_ns = UINT64_MAX;
    sim_producer_quiet(fleet->probe);
    fleet->history.is_at_end = true;
    fleet->reader =
        sim_consumer_new(fleet->clients[LAST_CLIENT], &(struct consumer_options){.is_last = true});
    if (fleet_await(fleet, has_read_all, 120, "safety: the records are not read")) {
        check_nothing_lost(&fleet->history);
    }
}

/* The planner weighs partitions in steps, and rightly moves replicas when weights change.  So the
 * probe now writes past each step that it would otherwise reach within so many seconds. */
static void pad_partitions(struct fleet *fleet, uint32_t seconds)
{
    int64_t growth = (int64_t)(seconds * FLEET_SECOND / PROBE_NS) * PROBE_BATCH_BYTES_MAX;
    for (uint32_t i = 0; i < fleet->history.topic_count * PARTITIONS; i++) {
        const char *topic = fleet->history.topics[i / PARTITIONS].name;
        int64_t bytes = inspect_size_bytes(fleet->world, fleet->witness, topic, i % PARTITIONS);
        const struct balance_partition grown = {.bytes = bytes + growth};
        int64_t weight = layout_weight(&(struct layout_partition){.given = &grown}, LAYER_REPLICAS);
        if (weight > bytes) {
            sim_producer_send_padded(fleet->probe, i / PARTITIONS, i % PARTITIONS,
                                     (uint32_t)(weight - bytes));
        }
    }
}

static void endure(struct fleet *fleet)
{
    fleet_check_health(fleet, NULL);
    uint64_t struck_ns = sim_world_now_ns(fleet->world);
    sim_world_trace(fleet->world, "lasting fault: %s", fleet->fault->name);
    fleet->fault->strike(fleet);
    if (fleet->bulk != NULL) {
        sim_producer_quiet(fleet->bulk);
    }
    if (fleet_pass(fleet, 10 * FLEET_SECOND)) {
        pad_partitions(fleet, 20 + 15 + REST_SECONDS);
    }
    if (fleet_pass(fleet, 20 * FLEET_SECOND)) {
        fleet_check_health(fleet, fleet->fault->problem);
    }
    if (fleet_pass(fleet, 15 * FLEET_SECOND)) {
        check_liveness(fleet, struck_ns);
        check_rest(fleet);
        check_safety(fleet);
    }
}

static void free_fleet(struct fleet *fleet)
{
    sim_producer_free(fleet->probe);
    if (fleet->bulk != NULL) {
        sim_producer_free(fleet->bulk);
    }
    if (fleet->reader != NULL) {
        sim_consumer_free(fleet->reader);
    }
    for (uint32_t i = 0; i < CLIENTS; i++) {
        client_free(fleet->clients[i]);
    }
    sim_world_free(fleet->world);
    history_free(&fleet->history);
    for (uint32_t id = 1; id <= fleet->size; id++) {
        broker_config_free(&fleet->configs[id]);
    }
    memory_free(fleet);
}

bool lasting_run(uint64_t seed, bool is_verbose, const char *program,
                 struct cluster_sim_totals *totals)
{
    struct fleet *fleet = memory_allocate_zeroed(sizeof *fleet);
    struct sim_world_options options = sim_world_options_calm(seed % SEEDS_A_FAULT);
    options.is_verbose = is_verbose;
    draw(fleet, seed);
    fleet->world = sim_world_new(&options);
    history_init(&fleet->history, fleet->world);
    if (set_up(fleet)) {
        endure(fleet);
    }
    const char *failure = sim_world_failure(fleet->world);
    if (failure != NULL) {
        sim_world_print_log(fleet->world, stderr);
        fprintf(stderr,
                "\nseed %" PRIu64 " FAILED at %.3f s, step %" PRIu64
                ", with %s, victim %u of %u brokers\n  %s\nreplay: %s --seed %" PRIu64
                " --with lasting\n",
                seed, (double)sim_world_now_ns(fleet->world) / 1e9, sim_world_steps(fleet->world),
                fleet->fault->name, fleet->victim, fleet->size, failure, program, seed);
    }
    totals->digest = totals->digest * 31 + sim_world_digest(fleet->world);
    totals->steps += sim_world_steps(fleet->world);
    totals->simulated_ns += sim_world_now_ns(fleet->world);
    totals->acked += fleet->history.acked;
    totals->read += fleet->history.records_read;
    totals->faults++;
    bool is_good = failure == NULL;
    free_fleet(fleet);
    return is_good;
}

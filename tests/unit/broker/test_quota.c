/* SPDX-License-Identifier: Apache-2.0
 *
 * test_quota.c -- charges quotas on two shards.  The tests stand in for the clock and the metadata.
 */
#include "broker/quota/quota.h"
#include "broker/quota/quota_ledger.h"
#include "broker/state/broker_process.h"
#include "cluster/quota.h"
#include "wire/heartbeat.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define MS 1000000ull
#define RATE 1000 /* bytes a second, so a byte costs a millisecond */
#define BURST (10 * RATE)
#define THREAD_CHARGES 200000

static struct {
    uint64_t now_ns;
    struct cluster_quota_limit limits[CLUSTER_QUOTA_KEYS];
    struct broker broker;
    struct broker_shard shards[2];
} world;

/* ---- Stand-ins ---- */

uint64_t io_now_ns(const struct io_loop *loop)
{
    (void)loop;
    return world.now_ns;
}

uint64_t io_clock_ns(const struct io_loop *loop)
{
    return io_now_ns(loop);
}

size_t cluster_quota_count(const struct cluster_metadata *metadata)
{
    (void)metadata;
    return 1;
}

struct cluster_quota_limit cluster_quota_of_client(const struct cluster_metadata *metadata,
                                                   enum cluster_quota_key key,
                                                   struct wire_string user,
                                                   struct wire_string client_id)
{
    (void)metadata;
    (void)user;
    (void)client_id;
    return world.limits[key];
}

double cluster_quota_of_address(const struct cluster_metadata *metadata,
                                const struct cluster_address *address)
{
    (void)metadata;
    (void)address;
    return world.limits[CLUSTER_QUOTA_CONNECTION_CREATION_RATE].value;
}

/* ---- Helpers ---- */

static int set_up(void **state)
{
    (void)state;
    memset(&world, 0, sizeof world);
    world.broker.quota_ledger = quota_ledger_new(7);
    world.shards[0].broker = world.shards[1].broker = &world.broker;
    world.limits[CLUSTER_QUOTA_PRODUCER_BYTE_RATE] = (struct cluster_quota_limit){RATE, true, true};
    world.limits[CLUSTER_QUOTA_CONSUMER_BYTE_RATE] = (struct cluster_quota_limit){RATE, true, true};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    quota_ledger_free(world.broker.quota_ledger);
    return 0;
}

static uint32_t produce(int shard, const char *principal, const char *client_id, size_t bytes)
{
    return quota_request_begin(&world.shards[shard], &(struct quota_use){0}, PRODUCE_TYPE,
                               wire_string_from(principal), wire_string_from(client_id), bytes);
}

static struct quota_use begin(int16_t type, size_t bytes)
{
    struct quota_use use = {0};
    quota_request_begin(world.shards, &use, type, wire_string_from("User:a"), wire_string_from("x"),
                        bytes);
    return use;
}

/* Ends the request with a response of this size, and checks the two delays. */
static void expect_end(const struct quota_use *use, size_t bytes, int32_t told_ms,
                       uint32_t muted_ms)
{
    struct heartbeat_response response = {0};
    struct wire_writer writer;
    struct wire_cursor cursor;
    wire_writer_init(&writer, 0);
    heartbeat_response_encode(&response, 1, &writer);
    writer.spliced_bytes = bytes - wire_writer_length(&writer);
    assert_int_equal(quota_request_end(world.shards, use, &writer), muted_ms);
    wire_cursor_init(&cursor, writer.buf->data, wire_writer_length(&writer), NULL);
    assert_true(heartbeat_response_decode(&response, 1, &cursor));
    assert_int_equal(response.throttle_time_ms, told_ms);
    wire_writer_free(&writer);
}

static void work(int shard, const struct quota_use *use, uint64_t ms)
{
    quota_work_begin(&world.shards[shard], use->time);
    world.now_ns += ms * MS;
    quota_work_end(&world.shards[shard]);
}

/* ---- Tests ---- */

static void the_delay_pays_for_the_excess_of_all_shards(void **state)
{
    (void)state;
    assert_int_equal(produce(0, "User:a", "x", BURST), 0);
    assert_int_equal(produce(1, "User:a", "x", 500), 500);
    world.now_ns += 200 * MS;
    assert_int_equal(produce(0, "User:a", "x", 100), 400);
    world.now_ns += 3600000 * MS; /* an idle hour saves no more than the burst */
    assert_int_equal(produce(1, "User:a", "x", BURST + 1), 1);
}

static void a_client_that_waits_gets_exactly_its_rate(void **state)
{
    (void)state;
    for (int i = 0; i < 1000; i++) {
        world.now_ns += produce(i % 2, "User:a", "x", 777) * MS;
    }
    assert_int_equal(world.now_ns, (777000 - BURST) * MS);
}

static void clients_share_by_the_parts_of_the_entity(void **state)
{
    (void)state;
    struct cluster_quota_limit *limit = &world.limits[CLUSTER_QUOTA_PRODUCER_BYTE_RATE];
    for (int parts = 1; parts <= 3; parts++) {
        limit->is_per_user = (parts & 1) != 0;
        limit->is_per_client_id = (parts & 2) != 0;
        assert_int_equal(produce(0, "User:same", "same", BURST), 0);
        assert_int_equal(produce(0, "User:same", "other", 1), !limit->is_per_client_id);
        assert_int_equal(produce(0, "User:other", "same", 1), !limit->is_per_user);
        assert_int_equal(produce(0, "User:sam", "esame", 1), 0);
    }
}

static void a_debt_is_bounded_and_ends_with_its_quota(void **state)
{
    (void)state;
    assert_int_equal(produce(0, "User:a", "x", SIZE_MAX), 300000);
    assert_int_equal(produce(0, "User:a", "x", SIZE_MAX), 300000);
    world.limits[CLUSTER_QUOTA_PRODUCER_BYTE_RATE].value = 1e308;
    assert_int_equal(produce(0, "User:a", "x", SIZE_MAX), 0);
}

static void endless_client_ids_neither_free_nor_burden_others(void **state)
{
    (void)state;
    assert_int_equal(produce(0, "User:a", "x", BURST + 5), 5);
    for (int i = 0; i < 4 * QUOTA_LEDGER_ACCOUNTS; i++) {
        char id[16];
        snprintf(id, sizeof id, "%d", i);
        assert_int_equal(produce(1, "User:b", id, BURST), 0);
    }
    assert_int_equal(produce(0, "User:a", "x", 5), 10);
    assert_true(counter_read(&world.shards[1].stats.quota.accounts_evicted) > 0);
}

static void a_withheld_fetch_costs_nothing(void **state)
{
    (void)state;
    struct quota_use use = begin(FETCH_TYPE, 100);
    assert_int_equal(quota_fetch_bytes_max(&use, 1 << 20), BURST);
    assert_int_equal(quota_fetch_bytes_max(&use, 5), 5);
    assert_false(quota_withholds_fetch(world.shards, &use));
    expect_end(&use, BURST + 300, 300, 300);
    assert_int_equal(produce(0, "User:a", "x", 1), 0);

    use = begin(FETCH_TYPE, 100);
    assert_true(quota_withholds_fetch(world.shards, &use));
    expect_end(&use, 20, 300, 300);
    world.now_ns += 300 * MS;
    use = begin(FETCH_TYPE, 100);
    assert_false(quota_withholds_fetch(world.shards, &use));
    assert_int_equal(counter_read(&world.shards[0].stats.quota.throttled_ms[QUOTA_FETCH]), 600);
}

static void work_on_any_shard_counts_and_waiting_does_not(void **state)
{
    (void)state;
    world.limits[CLUSTER_QUOTA_REQUEST_PERCENTAGE] = (struct cluster_quota_limit){1, true, false};
    struct quota_use use = begin(HEARTBEAT_TYPE, 10);
    work(0, &use, 100);
    expect_end(&use, 10, 0, 0);
    work(1, &use, 2);
    world.now_ns += 48 * MS;
    expect_end(&use, 10, 150, 150);
    work(0, &use, 5000);
    expect_end(&use, 10, 1000, 1000);
    assert_int_equal(quota_request_end(world.shards, &use, NULL), 0);

    use = begin(PRODUCE_TYPE, BURST + 4000); /* the longer delay is told, not the sum */
    expect_end(&use, 10, 4000, 1000);
}

static struct quota_mutations mutations_of(const char *principal, double rate, bool may_refuse)
{
    world.limits[CLUSTER_QUOTA_CONTROLLER_MUTATION_RATE] =
        (struct cluster_quota_limit){rate, true, false};
    return quota_mutations_find(world.shards, wire_string_from(principal), wire_string_from(NULL),
                                may_refuse);
}

static void an_overdrawn_bucket_refuses_mutations_at_no_cost(void **state)
{
    (void)state;
    struct quota_mutations mutations = mutations_of("User:a", 2, true);
    assert_true(quota_mutations_charge(world.shards, &mutations, 22));
    assert_true(quota_mutations_charge(world.shards, &mutations, 8));
    assert_int_equal(quota_mutations_delay_ms(world.shards, &mutations), 0);
    for (int32_t left_ms = 4000; left_ms > 0; left_ms -= 1000, world.now_ns += 1000 * MS) {
        assert_false(quota_mutations_charge(world.shards, &mutations, 1));
        assert_int_equal(quota_mutations_delay_ms(world.shards, &mutations), left_ms);
    }
    assert_true(quota_mutations_charge(world.shards, &mutations, 1));
    assert_false(quota_mutations_charge(world.shards, &mutations, 1));
    mutations = mutations_of("User:b", 2, true);
    assert_true(quota_mutations_charge(world.shards, &mutations, 1));
}

static void mutations_of_old_versions_are_delayed_instead(void **state)
{
    (void)state;
    struct quota_mutations mutations = mutations_of("User:a", 2, false);
    assert_true(quota_mutations_charge(world.shards, &mutations, 22));
    assert_int_equal(quota_mutations_delay_ms(world.shards, &mutations), 0);
    assert_true(quota_mutations_charge(world.shards, &mutations, 8));
    assert_true(quota_mutations_charge(world.shards, &mutations, 1));
    world.now_ns += 300 * MS;
    assert_int_equal(quota_mutations_delay_ms(world.shards, &mutations), 4200);
}

static void a_debt_of_mutations_outlasts_the_longest_delay_and_spares_brokers(void **state)
{
    (void)state;
    struct quota_mutations mutations = mutations_of("User:a", 1e-300, true);
    assert_true(quota_mutations_charge(world.shards, &mutations, UINT32_MAX));
    world.now_ns += 3600000 * MS;
    assert_false(quota_mutations_charge(world.shards, &mutations, 1));
    assert_int_equal(quota_mutations_delay_ms(world.shards, &mutations), 300000);
    mutations = mutations_of("", 1e-300, true);
    assert_true(quota_mutations_charge(world.shards, &mutations, 1));
    assert_true(quota_mutations_charge(world.shards, &mutations, 1));
}

/* Ends a request whose response has a delay of the controller leader.  Returns the time muted. */
static uint32_t end_with_delay(const struct quota_use *use, int32_t delay_ms)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 0);
    heartbeat_response_encode(&(struct heartbeat_response){.throttle_time_ms = delay_ms}, 1,
                              &writer);
    uint32_t muted_ms = quota_request_end(world.shards, use, &writer);
    wire_writer_free(&writer);
    return muted_ms;
}

static void the_longer_delay_of_leader_and_broker_mutes(void **state)
{
    (void)state;
    assert_int_equal(end_with_delay(&(struct quota_use){0}, 700), 700);
    assert_int_equal(end_with_delay(&(struct quota_use){0}, -1), 0);
    world.limits[CLUSTER_QUOTA_REQUEST_PERCENTAGE] = (struct cluster_quota_limit){100, true, true};
    struct quota_use use = begin(HEARTBEAT_TYPE, 0);
    work(0, &use, 10500);
    assert_int_equal(end_with_delay(&use, 700), 700);
    assert_int_equal(end_with_delay(&use, 300), 500);
}

static void refused_connections_cost_nothing(void **state)
{
    (void)state;
    world.limits[CLUSTER_QUOTA_CONNECTION_CREATION_RATE].value = 2;
    struct io_address address = {.family = 4, .bytes = {192, 0, 2, 1}};
    for (address.port = 0; address.port < 100; address.port++) {
        assert_int_equal(quota_admits_connection(&world.shards[address.port % 2], &address),
                         address.port < 20);
    }
    world.now_ns += 500 * MS;
    assert_true(quota_admits_connection(world.shards, &address));
    assert_false(quota_admits_connection(world.shards, &address));
    address.bytes[3]++;
    assert_true(quota_admits_connection(world.shards, &address));
}

static void *charge_often(void *evicted)
{
    for (int i = 0; i < THREAD_CHARGES; i++) {
        quota_ledger_charge(world.broker.quota_ledger, 1, 0, 1, UINT32_MAX, evicted);
    }
    return NULL;
}

static void threads_lose_no_charge(void **state)
{
    (void)state;
    struct counter evicted[2] = {0};
    pthread_t thread;
    charge_often(&evicted[0]);
    assert_int_equal(pthread_create(&thread, NULL, charge_often, &evicted[1]), 0);
    charge_often(&evicted[0]);
    pthread_join(thread, NULL);
    assert_int_equal(quota_ledger_debt_ns(world.broker.quota_ledger, 1, 0), 3 * THREAD_CHARGES);
}

#define QUOTA_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        QUOTA_TEST(the_delay_pays_for_the_excess_of_all_shards),
        QUOTA_TEST(a_client_that_waits_gets_exactly_its_rate),
        QUOTA_TEST(clients_share_by_the_parts_of_the_entity),
        QUOTA_TEST(a_debt_is_bounded_and_ends_with_its_quota),
        QUOTA_TEST(endless_client_ids_neither_free_nor_burden_others),
        QUOTA_TEST(a_withheld_fetch_costs_nothing),
        QUOTA_TEST(work_on_any_shard_counts_and_waiting_does_not),
        QUOTA_TEST(an_overdrawn_bucket_refuses_mutations_at_no_cost),
        QUOTA_TEST(mutations_of_old_versions_are_delayed_instead),
        QUOTA_TEST(a_debt_of_mutations_outlasts_the_longest_delay_and_spares_brokers),
        QUOTA_TEST(the_longer_delay_of_leader_and_broker_mutes),
        QUOTA_TEST(refused_connections_cost_nothing),
        QUOTA_TEST(threads_lose_no_charge),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

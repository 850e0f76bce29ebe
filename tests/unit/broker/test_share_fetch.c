/* SPDX-License-Identifier: Apache-2.0
 *
 * test_share_fetch.c -- tests the moments at which a leader may answer a share consumer.  The test
 * plays the share coordinator.
 */
#include "broker/share/share_offset_call.h"
#include "broker/share/share_partition.h"
#include "broker_fixture.h"
#include "exchange.h"
#include "fake_group.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct bench {
    struct fixture fixture;
    struct replica_group *group;
    struct share_partition *share;
    struct exchange exchange;
    struct share_scatter scatter;
    struct share_item *item;
    int32_t records_max;
    bool is_gathered;
    int32_t acquired_count;
};

static void answer_store(struct bench *bench, enum wire_error error)
{
    struct share_store *store = &bench->share->store;
    shard_turn(&bench->fixture.shard);
    assert_non_null(store->record);
    const struct tell_shares_request answer = {
        .error_code = (int16_t)error,
        .value = {store->record->data + store->key_bytes,
                  (int32_t)store->record->length_bytes - store->key_bytes}};
    store->call.answered(&store->call, &answer);
    shard_turn(&bench->fixture.shard);
}

/* Makes a share-partition that begins at the end of its empty log, and then two batches. */
static void open_bench(struct bench *bench)
{
    *bench = (struct bench){.records_max = 1};
    fixture_open(&bench->fixture);
    struct broker_shard *shard = &bench->fixture.shard;
    bench->fixture.config.share_lock.default_ms = 1000000;
    bench->fixture.config.share_deliveries.fallback = 5;
    bench->fixture.config.share_locks.fallback = 100;
    const struct cluster_topic *topic = fixture_add_topic(&bench->fixture, "jobs", 1, NULL);
    bench->group = fixture_group(&bench->fixture, "jobs", 0);
    bench->scatter.group_id = wire_string_from("workers");
    bench->share =
        share_partition_open(shard, bench->scatter.group_id, topic->partitions[0].raft_group_id);
    shard->shares->is_creating_topic = true; /* the played coordinator needs no topic */
    bench->share->is_wanted = true;
    answer_store(bench, WIRE_ERROR_NONE);
    exchange_produce(shard, "jobs", &(struct batch_spec){0});
    exchange_produce(shard, "jobs", &(struct batch_spec){0});
    fake_group_commit_all(bench->group);
    struct wire_writer body;
    wire_writer_init(&body, 0);
    exchange_prepare(&bench->exchange, shard, SHARE_FETCH_TYPE, 2, &body);
}

static void close_bench(struct bench *bench)
{
    request_end(&bench->exchange.request);
    exchange_free(&bench->exchange);
    fixture_close(&bench->fixture);
}

static void gathered(struct scatter *scatter)
{
    struct bench *bench = container_of(scatter, struct bench, scatter.scatter);
    bench->is_gathered = true;
    bench->acquired_count = bench->item->acquired_count;
    share_item_withhold(bench->item, bench->item->head.error);
}

/* Asks for records, and accepts the first one if told so. */
static void fetch(struct bench *bench, bool accepts)
{
    static const int8_t accept = SHARE_ACCEPT;
    static const struct share_acknowledgement first = {0, 0, &accept, 1};
    struct share_scatter *scatter = &bench->scatter;
    bench->item = scatter_init(&scatter->scatter, &bench->exchange.request, 1, sizeof *bench->item);
    *bench->item = (struct share_item){.head.raft_group_id = bench->share->raft_group_id,
                                       .acknowledgements = &first,
                                       .acknowledgement_count = accepts,
                                       .fetches = true};
    scatter->holder = (struct share_holder){1, 1};
    scatter->first = bench->item;
    scatter->records_max = bench->records_max;
    scatter->bytes_max = 1 << 20;
    atomic_store(&scatter->acquirer, NULL);
    bench->is_gathered = false;
    scatter_send(&scatter->scatter, &share_first_round, gathered);
}

static void expect(const struct bench *bench, int32_t acquired_count, enum wire_error error)
{
    assert_true(bench->is_gathered);
    assert_int_equal(bench->acquired_count, acquired_count);
    assert_int_equal(bench->item->head.error, error);
}

/* Stores the start offset, and acquires the first record. */
static void begin_work(struct bench *bench)
{
    open_bench(bench);
    answer_store(bench, WIRE_ERROR_NONE);
    fetch(bench, false);
    assert_false(bench->is_gathered); /* the lock is not stored yet */
    answer_store(bench, WIRE_ERROR_NONE);
    expect(bench, 1, WIRE_ERROR_NONE);
}

static void no_record_leaves_before_the_start_offset_is_stored(void **state)
{
    (void)state;
    struct bench bench;
    open_bench(&bench);
    fetch(&bench, false);
    expect(&bench, 0, WIRE_ERROR_NONE);
    close_bench(&bench);
}

static void a_replaced_leader_delivers_nothing(void **state)
{
    (void)state;
    struct bench bench;
    begin_work(&bench);
    fake_group_depose_unknowingly(bench.group);
    fetch(&bench, false);
    answer_store(&bench, WIRE_ERROR_FENCED_LEADER_EPOCH);
    expect(&bench, 0, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    close_bench(&bench);
}

static void an_acknowledgement_waits_until_it_is_stored(void **state)
{
    (void)state;
    struct bench bench;
    begin_work(&bench);
    fetch(&bench, true);
    answer_store(&bench, WIRE_ERROR_NOT_COORDINATOR);
    assert_false(bench.is_gathered);
    answer_store(&bench, WIRE_ERROR_NONE);
    expect(&bench, 1, WIRE_ERROR_NONE);
    assert_int_equal(bench.item->acknowledge_error, WIRE_ERROR_NONE);
    close_bench(&bench);
}

static void a_fenced_acknowledgement_takes_its_records_along(void **state)
{
    (void)state;
    struct bench bench;
    begin_work(&bench);
    fake_group_depose_unknowingly(bench.group);
    fetch(&bench, true);
    answer_store(&bench, WIRE_ERROR_FENCED_LEADER_EPOCH);
    assert_non_null(bench.item->forward); /* of the acknowledgement; no other leader takes it */
    share_offset_call_cancel(bench.item->forward);
    bench.item->forward->done(bench.item->forward, WIRE_ERROR_REQUEST_TIMED_OUT);
    expect(&bench, 0, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(bench.item->acknowledge_error, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    close_bench(&bench);
}

static void a_fetch_waits_for_the_disk(void **state)
{
    (void)state;
    struct bench bench;
    begin_work(&bench);
    fake_group_unload(bench.group, 1);
    fetch(&bench, false);
    assert_false(bench.is_gathered);
    fake_group_load(bench.group);
    answer_store(&bench, WIRE_ERROR_NONE);
    expect(&bench, 1, WIRE_ERROR_NONE);
    close_bench(&bench);
}

static void a_fetch_needs_only_one_segment_at_a_time(void **state)
{
    (void)state;
    struct bench bench;
    begin_work(&bench);
    exchange_produce(&bench.fixture.shard, "jobs", &(struct batch_spec){0});
    exchange_produce(&bench.fixture.shard, "jobs", &(struct batch_spec){0});
    fake_group_commit_all(bench.group);
    fake_group_crowd(bench.group);
    bench.records_max = 2;
    fetch(&bench, false);
    fake_group_load(bench.group);
    answer_store(&bench, WIRE_ERROR_NONE);
    expect(&bench, 1, WIRE_ERROR_NONE);
    close_bench(&bench);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_record_leaves_before_the_start_offset_is_stored),
        cmocka_unit_test(a_replaced_leader_delivers_nothing),
        cmocka_unit_test(an_acknowledgement_waits_until_it_is_stored),
        cmocka_unit_test(a_fenced_acknowledgement_takes_its_records_along),
        cmocka_unit_test(a_fetch_waits_for_the_disk),
        cmocka_unit_test(a_fetch_needs_only_one_segment_at_a_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

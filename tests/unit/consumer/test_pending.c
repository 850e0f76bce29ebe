/* SPDX-License-Identifier: Apache-2.0
 *
 * test_pending.c -- tests the offsets of transactions, by cases and against a model of the log.
 */
#include "consumer/doubt.h"
#include "coordinator.h"

#include "base/prng.h"
#include "wire/marker.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define GROUP wire_string_from("readers")
#define TOPIC wire_string_from("payments")
#define PLAIN (-1)     /* in place of a producer id */
#define WHOLE (-1)     /* in place of a partition: the group */
#define UNSTABLE (-88) /* in place of an offset */
#define MONTH_MS (30 * 86400000ll)

static struct coordinator coordinator;

static int set_up(void **state)
{
    (void)state;
    coordinator_init(&coordinator, 0);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    coordinator_free(&coordinator);
    return 0;
}

static void commit_done(struct consumer_commit *commit)
{
    struct client_commit *sent = commit->context;
    sent->error = sent->offset.error;
}

static void prepare(struct client_commit *sent, int64_t producer, int32_t partition, int64_t offset)
{
    *sent =
        (struct client_commit){.commit = {.group_id = GROUP,
                                          .generation = -1,
                                          .offsets = &sent->offset,
                                          .offset_count = 1,
                                          .is_transactional = producer != PLAIN,
                                          .producer_id = producer,
                                          .done = commit_done,
                                          .context = sent},
                               .offset = {.topic = TOPIC, .partition = partition, .offset = offset},
                               .error = WIRE_ERROR_REQUEST_TIMED_OUT};
}

static int finish(struct client_commit *sent)
{
    consumer_commit(coordinator.leader, &sent->commit);
    coordinator_commit(&coordinator);
    return sent->error;
}

static void send_offset(int64_t producer, int32_t partition, int64_t offset)
{
    struct client_commit sent;
    prepare(&sent, producer, partition, offset);
    assert_int_equal(finish(&sent), WIRE_ERROR_NONE);
}

static void end_transaction(int64_t producer, bool is_commit)
{
    const struct wire_marker marker = {.producer_id = producer, .is_commit = is_commit};
    struct buf *batch = wire_marker_build(&marker, 0);
    consumer_table_apply(coordinator.leader, batch->data, batch->length_bytes);
    consumer_table_apply(coordinator.follower, batch->data, batch->length_bytes);
    buf_release(batch);
}

static void deletion_done(struct consumer_group_delete *deletion)
{
    assert_true(deletion->error == WIRE_ERROR_NONE ||
                deletion->error == WIRE_ERROR_GROUP_ID_NOT_FOUND);
}

static void delete_offsets(int32_t partition)
{
    struct consumer_offset offset = {.topic = TOPIC, .partition = partition};
    struct consumer_group_delete deletion = {.group_id = GROUP,
                                             .offsets = partition == WHOLE ? NULL : &offset,
                                             .offset_count = 1,
                                             .done = deletion_done};
    consumer_group_delete(coordinator.leader, &deletion);
    coordinator_commit(&coordinator);
}

static int64_t stable(int32_t partition)
{
    struct consumer_offset offset = {.topic = TOPIC, .partition = partition};
    assert_int_equal(consumer_fetch(coordinator.leader, GROUP, &offset, 1), WIRE_ERROR_NONE);
    consumer_refuse_unstable(coordinator.leader, GROUP, &offset, 1);
    return offset.error == WIRE_ERROR_UNSTABLE_OFFSET_COMMIT ? UNSTABLE : offset.offset;
}

static int32_t count_listed(bool with_pending)
{
    struct arena arena;
    struct consumer_offset *offsets = NULL;
    int32_t count = 0;
    arena_init(&arena, 1 << 20);
    assert_int_equal(
        consumer_fetch_all(coordinator.leader, GROUP, with_pending, &arena, &offsets, &count),
        WIRE_ERROR_NONE);
    arena_free(&arena);
    return count;
}

/* Lets the follower take over from the leader's snapshot.  Returns the snapshot's format. */
static void fail_over_by_snapshot(void)
{
    struct buf *content = NULL;
    consumer_table_snapshot_write(coordinator.leader, &content);
    assert_true(consumer_table_snapshot_restore(coordinator.follower, content->data,
                                                content->length_bytes));
    buf_release(content);
    coordinator_fail_over(&coordinator);
}

/* ---- Cases ---- */

static void an_offset_is_unstable_before_it_is_applied(void **state)
{
    (void)state;
    static struct client_commit sent; /* outlives a failed assertion */
    send_offset(PLAIN, 0, 5);
    prepare(&sent, 7, 0, 6);
    consumer_commit(coordinator.leader, &sent.commit);
    assert_int_equal(stable(0), UNSTABLE);
    assert_int_equal(stable(1), -1);
    coordinator_fail(&coordinator, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(sent.error, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(stable(0), 5);
}

static void a_deleted_group_loses_an_offset_that_was_not_applied_yet(void **state)
{
    (void)state;
    struct client_commit sent;
    prepare(&sent, 7, 0, 6);
    consumer_commit(coordinator.leader, &sent.commit);
    delete_offsets(WHOLE);
    end_transaction(7, true);
    assert_int_equal(stable(0), -1);
    assert_string_equal(group_state_text(coordinator.leader), "Dead");
}

static void a_marker_ends_the_transaction_in_every_group(void **state)
{
    (void)state;
    for (uint64_t commits = 0; commits < 2; commits++) {
        struct client_commit sent;
        struct consumer_stats stats;
        prepare(&sent, 7, 0, 1);
        sent.commit.group_id = wire_string_from("others");
        assert_int_equal(finish(&sent), WIRE_ERROR_NONE);
        send_offset(7, 0, 2);
        fail_over_by_snapshot();
        end_transaction(7, commits);
        consumer_table_stats(coordinator.leader, &stats);
        assert_int_equal(stats.groups, 2 * commits);
        assert_int_equal(stats.offsets, 2 * commits);
        fail_over_by_snapshot();
    }
}

static void a_transaction_names_a_present_member_or_none(void **state)
{
    (void)state;
    struct client anna;
    struct client_commit sent;
    client_init(&anna, "anna");
    client_join(&coordinator, &anna);
    assert_string_equal(group_state_text(coordinator.leader), "CompletingRebalance");
    send_offset(7, 0, 1);
    prepare(&sent, 7, 0, 2);
    sent.commit.member_id = wire_string_from(anna.member_id);
    sent.commit.generation = anna.generation;
    assert_int_equal(finish(&sent), WIRE_ERROR_NONE);
    assert_false(sent.commit.is_sender_refused);
    sent.offset.offset = 3;
    sent.commit.generation--;
    assert_int_equal(finish(&sent), WIRE_ERROR_ILLEGAL_GENERATION);
    sent.commit.member_id = wire_string_from("zombie");
    assert_int_equal(finish(&sent), WIRE_ERROR_UNKNOWN_MEMBER_ID);
    assert_true(sent.commit.is_sender_refused);
    end_transaction(7, true);
    assert_int_equal(stable(0), 2);
    client_free(&anna);
}

static void an_offset_does_not_expire_under_a_pending_one(void **state)
{
    (void)state;
    send_offset(PLAIN, 0, 5);
    send_offset(PLAIN, 1, 5);
    coordinator.now_ms += MONTH_MS;
    coordinator_pass(&coordinator, 1);
    send_offset(7, 0, 6);
    consumer_table_expire(coordinator.leader);
    coordinator_commit(&coordinator);
    end_transaction(7, true);
    assert_int_equal(stable(0), 6);
    assert_int_equal(stable(1), -1);
}

static void a_pending_offset_belongs_to_the_topic_of_its_time(void **state)
{
    (void)state;
    send_offset(PLAIN, 0, 5);
    send_offset(7, 1, 6);
    coordinator.topic_incarnation++;
    send_offset(7, 0, 1);
    consumer_table_forget_topics(coordinator.leader);
    coordinator_commit(&coordinator);
    assert_int_equal(stable(1), -1);
    assert_int_equal(count_listed(true), 1);
    end_transaction(7, true);
    assert_int_equal(stable(0), 1);
    assert_int_equal(stable(1), -1);
}

static void a_pending_offset_of_an_unknown_topic_is_noticed(void **state)
{
    (void)state;
    send_offset(7, 1, 6);
    assert_true(consumer_table_knows_all_topics(coordinator.leader));
    coordinator.topic_incarnation++;
    assert_false(consumer_table_knows_all_topics(coordinator.leader));
}

/* ---- The model ---- */

#define SEEDS 200
#define STEPS 150
#define PRODUCERS 3
#define PARTITIONS 3

enum fate { GONE, OPEN, COUNTS };

/* The record of one step.  Its committed offset is the number of the step. */
struct entry {
    enum fate fate;
    int64_t producer;
    int32_t partition;
};

static void take_step(struct prng *prng, struct entry *log, int step)
{
    int64_t producer = (int64_t)prng_below(prng, PRODUCERS + 1) - 1;
    int32_t partition = (int32_t)prng_below(prng, PARTITIONS);
    uint64_t choice = prng_below(prng, 20);
    bool is_odd = choice % 2 == 1;
    if (choice < 10) {
        send_offset(producer, partition, step);
        log[step] = (struct entry){producer == PLAIN ? COUNTS : OPEN, producer, partition};
    } else if (choice < 12) {
        delete_offsets(is_odd ? WHOLE : partition);
        for (int i = 0; i < step; i++) {
            log[i].fate = is_odd || log[i].partition == partition ? GONE : log[i].fate;
        }
    } else if (producer != PLAIN) {
        end_transaction(producer, is_odd);
        for (int i = 0; i < step; i++) {
            if (log[i].fate == OPEN && log[i].producer == producer) {
                log[i].fate = is_odd ? COUNTS : GONE;
            }
        }
    } else if (is_odd) {
        fail_over_by_snapshot();
    } else {
        coordinator_fail_over(&coordinator);
    }
}

static int last_with(const struct entry *log, int32_t partition, enum fate fate)
{
    int i = STEPS - 1;
    while (i >= 0 && (log[i].partition != partition || log[i].fate != fate)) {
        i--;
    }
    return i;
}

static void compare(const struct entry *log)
{
    int32_t with_commit = 0;
    int32_t with_any = 0;
    for (int32_t partition = 0; partition < PARTITIONS; partition++) {
        int64_t offset = last_with(log, partition, COUNTS);
        bool is_open = last_with(log, partition, OPEN) >= 0;
        assert_int_equal(committed(coordinator.leader, "payments", partition), offset);
        assert_int_equal(stable(partition), is_open ? UNSTABLE : offset);
        with_commit += offset >= 0;
        with_any += offset >= 0 || is_open;
    }
    assert_int_equal(count_listed(false), with_commit);
    assert_int_equal(count_listed(true), with_any);
}

static void the_last_record_that_counts_wins(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct entry log[STEPS] = {0};
        struct prng prng;
        prng_init(&prng, seed);
        coordinator_init(&coordinator, 0);
        for (int step = 0; step < STEPS; step++) {
            take_step(&prng, log, step);
            compare(log);
        }
        coordinator_free(&coordinator);
    }
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(an_offset_is_unstable_before_it_is_applied),
        CASE(a_deleted_group_loses_an_offset_that_was_not_applied_yet),
        CASE(a_marker_ends_the_transaction_in_every_group),
        CASE(a_transaction_names_a_present_member_or_none),
        CASE(an_offset_does_not_expire_under_a_pending_one),
        CASE(a_pending_offset_belongs_to_the_topic_of_its_time),
        CASE(a_pending_offset_of_an_unknown_topic_is_noticed),
        cmocka_unit_test(the_last_record_that_counts_wins),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

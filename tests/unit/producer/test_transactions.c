/* SPDX-License-Identifier: Apache-2.0
 *
 * test_transactions.c -- tests the transactions of the producer table: single rules, and seeded
 * histories against a plain list of all transactions.
 */
#include "producer_fixture.h"

#include "base/memory.h"
#include "base/prng.h"
#include "producer/transactions.h"

#define ABORT false
#define COMMIT true

static struct wire_batch transactional(int64_t id, int16_t epoch, int32_t sequence)
{
    struct wire_batch batch = fixture_batch(id, epoch, sequence, 1);
    batch.attributes = 16;
    return batch;
}

static void note_marker(struct producer_table *table, struct wire_marker marker, int64_t offset,
                        void (*note)(struct producer_table *, const struct wire_batch *, int64_t))
{
    struct buf *buf = wire_marker_build(&marker, 2000);
    struct wire_batch batch;
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes) &&
                wire_batch_crc_matches(&batch));
    note(table, &batch, offset);
    buf_release(buf);
}

static void end(struct producer_table *table, int64_t id, int16_t epoch, bool is_commit,
                int64_t offset)
{
    note_marker(table, (struct wire_marker){id, epoch, is_commit, 4, 0}, offset,
                producer_committed);
}

#define WRITTEN 0
#define REPEATED (-2)

/* Returns the error of a marker for producer 1, or one of the above. */
static int judge(const struct producer_table *table, int16_t epoch, int32_t coordinator_epoch,
                 int64_t serial, bool bumps_epoch)
{
    const struct wire_marker marker = {1, epoch, COMMIT, coordinator_epoch, serial};
    uint64_t end_offset = 0;
    enum wire_error error = WIRE_ERROR_NONE;
    enum producer_verdict verdict =
        producer_check_marker(table, &marker, bumps_epoch, &end_offset, &error);
    assert_int_equal(verdict == PRODUCER_REFUSED, error != WIRE_ERROR_NONE);
    return verdict == PRODUCER_DUPLICATE ? REPEATED : (int)error;
}

/* Returns the version of the snapshot. */
static int restart(struct producer_table *table)
{
    struct buf *content = NULL;
    producer_snapshot_write(table, &content);
    int version = content->data[1];
    assert_false(producer_snapshot_restore(table, content->data, content->length_bytes - 1));
    assert_true(producer_snapshot_restore(table, content->data, content->length_bytes));
    buf_release(content);
    return version;
}

static int make_table(void **state)
{
    *state = producer_table_new();
    return 0;
}

static int free_table(void **state)
{
    producer_table_free(*state);
    return 0;
}

/* ---- Single rules ---- */

static void a_late_marker_of_the_first_protocol_ends_nothing(void **state)
{
    struct producer_table *table = *state;
    assert_int_equal(judge(table, 3, 4, 10, false), WRITTEN);
    note_marker(table, (struct wire_marker){1, 3, COMMIT, 4, 10}, 0, producer_committed);
    struct wire_marker of_operator = {1, 3, ABORT, 4, 0};
    of_operator.serial = producer_marker_serial(table, &of_operator);
    note_marker(table, of_operator, 1, producer_committed);
    fixture_commit(table, transactional(1, 3, 0), 2);
    restart(table);
    assert_int_equal(judge(table, 3, 4, 10, false), REPEATED);
    assert_int_equal(judge(table, 3, 4, 9, false), REPEATED);
    assert_int_equal(judge(table, 3, 3, 11, false), WIRE_ERROR_TRANSACTION_COORDINATOR_FENCED);
    assert_int_equal(judge(table, 2, 4, 11, false), WIRE_ERROR_INVALID_PRODUCER_EPOCH);
    assert_int_equal(judge(table, 3, 4, 11, false), WRITTEN);
    assert_int_equal(judge(table, 3, 4, 0, false), WRITTEN);
    assert_int_equal(judge(table, 3, 5, 1, false), WRITTEN);
    note_marker(table, (struct wire_marker){1, 3, COMMIT, 5, 1}, 3, producer_committed);
    assert_int_equal(judge(table, 3, 5, 2, false), WRITTEN);
}

static void a_late_marker_of_transactions_v2_ends_nothing(void **state)
{
    struct producer_table *table = *state;
    fixture_commit(table, transactional(1, 0, 0), 0);
    end(table, 1, 1, COMMIT, 1);
    assert_int_equal(judge(table, 1, 4, 0, true), REPEATED);
    assert_int_equal(judge(table, 1, 5, 0, true), WRITTEN);
    fixture_append(table, transactional(1, 1, 0), 2);
    assert_int_equal(judge(table, 1, 4, 0, true), WIRE_ERROR_INVALID_PRODUCER_EPOCH);
    assert_int_equal(judge(table, 1, 5, 0, true), WIRE_ERROR_INVALID_PRODUCER_EPOCH);
    assert_int_equal(judge(table, 2, 4, 0, true), WRITTEN);
}

static void the_newest_marker_alone_gives_the_same_table(void **state)
{
    struct producer_table *from_compacted = producer_table_new();
    note_marker(*state, (struct wire_marker){1, 0, COMMIT, 4, 10}, 0, producer_committed);
    end(*state, 1, 1, COMMIT, 1);
    end(from_compacted, 1, 1, COMMIT, 1);
    fixture_assert_equal(*state, from_compacted);
    producer_table_free(from_compacted);
}

static void sequences_begin_again_only_with_an_epoch(void **state)
{
    struct producer_table *table = *state;
    fixture_commit(table, transactional(1, 0, 0), 0);
    end(table, 1, 0, COMMIT, 1);
    assert_append(table, transactional(1, 0, 1));
    end(table, 1, 1, ABORT, 2);
    assert_refused(table, transactional(1, 0, 1), WIRE_ERROR_INVALID_PRODUCER_EPOCH);
    assert_refused(table, transactional(1, 1, 1), WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_append(table, transactional(1, 1, 0));
}

static void no_batch_of_an_ended_transaction_answers_for_a_later_one(void **state)
{
    struct producer_table *table = *state;
    struct wire_batch longer = fixture_batch(1, 0, 1, 3);
    longer.attributes = 16;
    fixture_commit(table, transactional(1, 0, 0), 0);
    fixture_commit(table, transactional(1, 0, 1), 1);
    assert_duplicate(table, transactional(1, 0, 1), 1);
    end(table, 1, 0, ABORT, 2);
    /* A later transaction may have the partition without a batch, and so hide the abort. */
    for (int64_t offset = 3; offset < 5; offset++) {
        assert_refused(table, transactional(1, 0, 0), WIRE_ERROR_UNKNOWN_PRODUCER_ID);
        assert_refused(table, transactional(1, 0, 1), WIRE_ERROR_UNKNOWN_PRODUCER_ID);
        assert_refused(table, longer, WIRE_ERROR_UNKNOWN_PRODUCER_ID);
        end(table, 1, 0, COMMIT, offset);
        restart(table);
    }
    fixture_append(table, transactional(1, 0, 2), 5);
    assert_refused(table, transactional(1, 0, 1), WIRE_ERROR_UNKNOWN_PRODUCER_ID);
    assert_duplicate(table, transactional(1, 0, 2), 5);
}

static void the_batch_behind_a_reused_sequence_waits(void **state)
{
    struct producer_table *table = *state;
    const struct wire_batch reused = transactional(1, 0, 0);
    const struct wire_batch next = transactional(1, 0, 1);
    fixture_commit(table, reused, 0);
    producer_refused(table, &reused);
    assert_false(producer_must_wait(table, &next));
    end(table, 1, 0, ABORT, 1);
    assert_true(producer_must_wait(table, &next));
}

static void an_open_transaction_takes_only_its_own_batches(void **state)
{
    struct producer_table *table = *state;
    fixture_commit(table, transactional(1, 0, 0), 0);
    assert_refused(table, fixture_batch(1, 0, 1, 1), WIRE_ERROR_INVALID_TXN_STATE);
    assert_refused(table, transactional(1, 1, 0), WIRE_ERROR_INVALID_TXN_STATE);
    note_marker(table, (struct wire_marker){1, 1, ABORT, 0, 0}, 1, producer_appended);
    assert_append(table, transactional(1, 1, 0));
    assert_int_equal(producer_standing(table, 1, 0), PRODUCER_FENCED);
    assert_int_equal(producer_stable_offset(table, 9), 0);
    producer_drop_pending(table);
    assert_int_equal(producer_standing(table, 1, 0), PRODUCER_INSIDE);
    assert_int_equal(producer_standing(table, 1, 1), PRODUCER_OUTSIDE);
}

static void neither_age_nor_a_crowd_removes_an_open_transaction(void **state)
{
    struct producer_table *table = *state;
    fixture_commit(table, transactional(1, 0, 0), 1);
    for (int64_t id = 2; id < PRODUCERS_MAX + 9; id++) {
        fixture_commit(table, fixture_batch(id, 0, 0, 1), id);
    }
    restart(table);
    producer_expire(table, 0, 10, NULL, NULL);
    producer_expire(table, 99, 10, NULL, NULL);
    struct producer_description left;
    assert_int_equal(producer_count(table), 1);
    assert_int_equal(producer_describe(table, &left), 1);
    assert_int_equal(left.transaction_offset, 1);
}

static void open_transactions_have_a_limit(void **state)
{
    struct producer_table *table = *state;
    for (int64_t id = 0; id < PRODUCER_OPEN_TRANSACTIONS_MAX; id++) {
        assert_true(producer_has_room(table));
        fixture_commit(table, transactional(id, 0, 0), id);
    }
    assert_false(producer_has_room(table));
    end(table, 7, 0, COMMIT, PRODUCER_OPEN_TRANSACTIONS_MAX);
    assert_true(producer_has_room(table));
}

static void only_transactions_need_the_new_snapshot(void **state)
{
    struct producer_table *table = *state;
    fixture_commit(table, fixture_batch(1, 0, 0, 1), 0);
    producer_forget_aborts(table, 1, 1);
    assert_int_equal(restart(table), 0);
    end(table, 1, 0, ABORT, 1);
    assert_int_equal(restart(table), 1);
    size_t count = 0;
    uint64_t *heads = producer_heads(table, &count);
    assert_true(count == 2 && heads[1] == 1);
    memory_free(heads);
}

static void forgotten_aborts_raise_the_start_unless_they_are_compacted(void **state)
{
    struct producer_table *table = *state;
    for (int64_t id = 0; id < 3; id++) {
        fixture_commit(table, transactional(id, 0, 0), 10 * id);
        end(table, id, 0, ABORT, 10 * id + 5);
    }
    producer_forget_aborts(table, 8, 15);
    assert_int_equal(producer_aborts(table)->count, 2);
    assert_int_equal(producer_start_offset(table), 0);
    producer_forget_aborts(table, 25, 15);
    restart(table);
    assert_int_equal(producer_aborts(table)->count, 1);
    assert_int_equal(producer_start_offset(table), 25);
}

/* ---- Seeded histories ---- */

#define PRODUCERS 6
#define STEPS 400

struct model {
    int64_t first_offsets[PRODUCERS]; /* of the open transactions; 0: none */
    int32_t sequences[PRODUCERS];
    int16_t epochs[PRODUCERS];
    struct producer_abort aborts[STEPS];
    size_t abort_count;
};

static void step(struct producer_table *table, struct model *model, struct prng *prng,
                 int64_t offset)
{
    /* The higher ids act rarely, so their transactions span many others. */
    int64_t id = (int64_t)prng_below(prng, 1 + prng_below(prng, PRODUCERS));
    if (prng_below(prng, 2) == 0) {
        struct wire_batch batch = transactional(id, model->epochs[id], model->sequences[id]++);
        fixture_append(table, batch, offset);
        fixture_commit(table, batch, offset);
        model->first_offsets[id] = model->first_offsets[id] > 0 ? model->first_offsets[id] : offset;
        return;
    }
    bool is_commit = prng_below(prng, 2) == 0;
    if (prng_below(prng, 2) == 0) {
        model->epochs[id]++;
        model->sequences[id] = 0;
    }
    if (!is_commit && model->first_offsets[id] > 0) {
        model->aborts[model->abort_count++] =
            (struct producer_abort){id, model->first_offsets[id], offset, 0};
    }
    model->first_offsets[id] = 0;
    end(table, id, model->epochs[id], is_commit, offset);
}

static void compare(const struct producer_table *table, const struct model *model, int64_t from,
                    int64_t to)
{
    int64_t stable_offset = STEPS;
    for (size_t id = 0; id < PRODUCERS; id++) {
        if (model->first_offsets[id] > 0 && model->first_offsets[id] < stable_offset) {
            stable_offset = model->first_offsets[id];
        }
    }
    assert_int_equal(producer_stable_offset(table, STEPS), stable_offset);
    struct producer_abort_walk walk = producer_aborts_within(producer_aborts(table), from, to);
    for (size_t i = 0; i < model->abort_count; i++) {
        if (model->aborts[i].marker_offset >= from && model->aborts[i].first_offset < to) {
            const struct producer_abort *found = producer_abort_next(&walk);
            assert_non_null(found);
            assert_memory_equal(found, &model->aborts[i],
                                offsetof(struct producer_abort, stable_offset));
        }
    }
    assert_int_equal(producer_abort_count(walk), 0);
}

static void seeded_histories_agree_with_a_plain_list(void **state)
{
    struct producer_table *table = *state;
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct prng prng;
        struct model model = {0};
        prng_init(&prng, seed);
        producer_table_reset(table);
        for (int64_t offset = 1; offset < STEPS; offset++) {
            step(table, &model, &prng, offset);
            if (prng_below(&prng, 60) == 0) {
                producer_forget_aborts(table, offset / 2, 0);
                restart(table);
            }
            int64_t from = offset - (int64_t)prng_below(&prng, (uint64_t)(offset + 1) / 2);
            compare(table, &model, from, from + 1 + (int64_t)prng_below(&prng, 20));
        }
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_table, free_table)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_late_marker_of_the_first_protocol_ends_nothing),
        TEST(a_late_marker_of_transactions_v2_ends_nothing),
        TEST(the_newest_marker_alone_gives_the_same_table),
        TEST(sequences_begin_again_only_with_an_epoch),
        TEST(no_batch_of_an_ended_transaction_answers_for_a_later_one),
        TEST(the_batch_behind_a_reused_sequence_waits),
        TEST(an_open_transaction_takes_only_its_own_batches),
        TEST(neither_age_nor_a_crowd_removes_an_open_transaction),
        TEST(open_transactions_have_a_limit),
        TEST(only_transactions_need_the_new_snapshot),
        TEST(forgotten_aborts_raise_the_start_unless_they_are_compacted),
        TEST(seeded_histories_agree_with_a_plain_list),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * test_table.c -- the fences, the limit, the records and the snapshots of share/table.h.
 */
#include "base/memory.h"
#include "share/table.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct fixture {
    struct share_table table;
    struct wire_batch_writer batch;
    const char *group;
    int64_t loaded_start; /* of the last load */
};

static int set_up(void **state)
{
    struct fixture *fixture = memory_allocate_zeroed(sizeof *fixture);
    share_table_init(&fixture->table, 1 << 20);
    wire_batch_writer_begin(&fixture->batch, 0);
    fixture->group = "jobs";
    *state = fixture;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *fixture = *state;
    share_table_clear(&fixture->table);
    wire_batch_writer_drop(&fixture->batch);
    memory_free(fixture);
    return 0;
}

static struct wire_bytes bytes_of(const struct buf *buf)
{
    return (struct wire_bytes){buf->data, (int32_t)buf->length_bytes};
}

static enum wire_error store_state(struct fixture *fixture, enum share_store_action action,
                                   share_state state)
{
    struct wire_writer key;
    struct wire_writer value;
    struct buf *loaded = NULL;
    wire_writer_init(&key, 0);
    wire_writer_init(&value, 0);
    share_key_encode(&(share_key){.group_id = wire_string_from(fixture->group)}, &key);
    share_state_encode(&state, &value);
    enum wire_error error = share_table_store(&fixture->table, action, bytes_of(key.buf),
                                              bytes_of(value.buf), &fixture->batch, &loaded);
    if (loaded != NULL) {
        assert_true(share_state_decode(&state, bytes_of(loaded), &fixture->table.arena));
        fixture->loaded_start = state.start_offset;
    }
    buf_release(loaded);
    wire_writer_free(&key);
    wire_writer_free(&value);
    return error;
}

static enum wire_error store(struct fixture *fixture, enum share_store_action action, int32_t term,
                             int64_t sequence, int64_t start_offset)
{
    return store_state(fixture, action,
                       (share_state){.leader_epoch = term,
                                     .sequence = sequence,
                                     .start_offset = start_offset,
                                     .raft_group_id = 1001});
}

static int64_t load(struct fixture *fixture, int32_t term, int64_t sequence)
{
    assert_int_equal(store(fixture, SHARE_STORE_LOAD, term, sequence, -1), WIRE_ERROR_NONE);
    return fixture->loaded_start;
}

static void write_start(struct fixture *fixture, int32_t term, int64_t sequence, int64_t offset)
{
    assert_int_equal(store(fixture, SHARE_STORE_WRITE, term, sequence, offset), WIRE_ERROR_NONE);
}

static struct buf *take_batch(struct fixture *fixture)
{
    struct buf *batch = wire_batch_writer_finish(&fixture->batch);
    wire_batch_writer_begin(&fixture->batch, 0);
    return batch;
}

static void commit(struct fixture *fixture, struct buf *batch)
{
    share_table_apply(&fixture->table, batch->data, batch->length_bytes);
    buf_release(batch);
}

static void test_a_load_fences_the_leader_before(void **state)
{
    assert_int_equal(load(*state, 1, 50), -1);
    write_start(*state, 1, 51, 10);
    assert_int_equal(load(*state, 2, 1), 10);
    assert_int_equal(store(*state, SHARE_STORE_WRITE, 1, 52, 20), WIRE_ERROR_FENCED_LEADER_EPOCH);
    commit(*state, take_batch(*state));
    assert_int_equal(store(*state, SHARE_STORE_LOAD, 1, 53, -1), WIRE_ERROR_FENCED_LEADER_EPOCH);
    assert_int_equal(store(*state, SHARE_STORE_DELETE, 1, 54, -1), WIRE_ERROR_FENCED_LEADER_EPOCH);
}

static void test_a_late_copy_does_not_undo_a_write(void **state)
{
    (void)load(*state, 1, 1);
    write_start(*state, 1, 2, 10);
    write_start(*state, 1, 3, 20);
    write_start(*state, 1, 3, 20);
    assert_int_equal(store(*state, SHARE_STORE_WRITE, 1, 2, 10), WIRE_ERROR_FENCED_LEADER_EPOCH);
    assert_int_equal(load(*state, 2, 1), 20);
}

static void test_no_write_brings_back_a_deleted_state(void **state)
{
    struct fixture *fixture = *state;
    (void)load(fixture, 1, 1);
    write_start(fixture, 1, 2, 10);
    struct buf *before = take_batch(fixture);
    assert_int_equal(store(fixture, SHARE_STORE_DELETE, 1, 3, -1), WIRE_ERROR_NONE);
    commit(fixture, before);
    assert_int_equal(store(fixture, SHARE_STORE_WRITE, 1, 2, 10), WIRE_ERROR_FENCED_STATE_EPOCH);
    commit(fixture, take_batch(fixture));
    assert_int_equal(fixture->table.bytes, 0);
    assert_int_equal(load(fixture, 1, 4), -1);
}

static void test_a_follower_forgets_what_it_has_proposed(void **state)
{
    struct fixture *fixture = *state;
    (void)load(fixture, 1, 1);
    write_start(fixture, 1, 2, 10);
    commit(fixture, take_batch(fixture));
    write_start(fixture, 1, 3, 20);
    buf_release(take_batch(fixture));
    share_table_follow(&fixture->table);
    assert_int_equal(load(fixture, 2, 1), 10);
}

static void test_a_full_table_refuses_only_new_states(void **state)
{
    struct fixture *fixture = *state;
    fixture->table.bytes_max = 1;
    (void)load(fixture, 1, 1);
    write_start(fixture, 1, 2, 10);
    assert_int_equal(load(fixture, 2, 1), 10);
    fixture->group = "other";
    assert_int_equal(store(fixture, SHARE_STORE_LOAD, 1, 1, -1), WIRE_ERROR_POLICY_VIOLATION);
    share_table_remove(container_of(list_first(&fixture->table.entries), struct share_entry, node),
                       &fixture->batch);
    commit(fixture, take_batch(fixture));
    assert_int_equal(load(fixture, 1, 1), -1);
}

static void test_impossible_states_are_refused(void **state)
{
    static struct share_snapshot_value_record_state_batch batches[] = {
        {4, 9, 0, 1},  {9, 8, 0, 1},         {5, INT64_MAX, 2, 0}, {5, 9, 1, 1},
        {5, 9, 0, -1}, {5, 9, 0, INT16_MAX}, {20000, 20000, 2, 0}};
    struct fixture *fixture = *state;
    (void)load(fixture, 1, 0);
    share_state wrong = {.leader_epoch = 1, .start_offset = 5};
    assert_int_equal(store_state(fixture, SHARE_STORE_WRITE, wrong), WIRE_ERROR_INVALID_REQUEST);
    wrong.raft_group_id = 1001;
    wrong.state_batches_count = 1;
    for (size_t i = 0; i < sizeof batches / sizeof batches[0]; i++) {
        wrong.state_batches = &batches[i];
        assert_int_equal(store_state(fixture, SHARE_STORE_WRITE, wrong),
                         WIRE_ERROR_INVALID_REQUEST);
    }
    fixture->group = "";
    assert_int_equal(store(fixture, SHARE_STORE_LOAD, 1, 1, -1), WIRE_ERROR_INVALID_REQUEST);
}

static void test_a_restored_state_must_start_at_its_offset(void **state)
{
    (void)state;
    struct wire_writer value;
    wire_writer_init(&value, 0);
    share_state_encode(&(share_state){.leader_epoch = 1, .start_offset = 5, .raft_group_id = 1001},
                       &value);
    struct wire_bytes bytes = bytes_of(value.buf);
    assert_true(share_state_starts_at(bytes, 5));
    assert_false(share_state_starts_at(bytes, 6));
    for (bytes.length--; bytes.length >= 0; bytes.length--) {
        assert_false(share_state_starts_at(bytes, 5));
    }
    wire_writer_free(&value);
}

static void test_a_snapshot_holds_the_committed_states(void **state)
{
    struct fixture *fixture = *state;
    (void)load(fixture, 3, 1);
    assert_null(share_table_snapshot_write(&fixture->table));
    write_start(fixture, 3, 2, 10);
    wire_batch_writer_add(&fixture->batch, "foreign", 7, "record", 6);
    commit(fixture, take_batch(fixture));
    write_start(fixture, 3, 3, 20);
    struct buf *snapshot = share_table_snapshot_write(&fixture->table);
    for (size_t length = 0; length < snapshot->length_bytes; length++) {
        assert_false(share_table_snapshot_restore(&fixture->table, snapshot->data, length));
        assert_int_equal(fixture->table.bytes, 0);
    }
    assert_true(
        share_table_snapshot_restore(&fixture->table, snapshot->data, snapshot->length_bytes));
    assert_int_equal(store(fixture, SHARE_STORE_LOAD, 2, 9, -1), WIRE_ERROR_FENCED_LEADER_EPOCH);
    assert_int_equal(load(fixture, 4, 1), 10);
    buf_release(snapshot);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(test_a_load_fences_the_leader_before),
        TEST(test_a_late_copy_does_not_undo_a_write),
        TEST(test_no_write_brings_back_a_deleted_state),
        TEST(test_a_follower_forgets_what_it_has_proposed),
        TEST(test_a_full_table_refuses_only_new_states),
        TEST(test_impossible_states_are_refused),
        TEST(test_a_restored_state_must_start_at_its_offset),
        TEST(test_a_snapshot_holds_the_committed_states),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

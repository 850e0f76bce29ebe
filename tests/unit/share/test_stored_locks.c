/* SPDX-License-Identifier: Apache-2.0
 *
 * test_stored_locks.c -- plays seeded histories on a window with stored locks, deferred records and
 * the order of keys.  Each state goes through a table, and leaders change.  A book of single
 * offsets judges every delivery and the counts.
 */
#include "base/memory.h"
#include "base/prng.h"
#include "share/table.h"
#include "wire/describe_share_group_offsets.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SEEDS 60
#define STEPS 400
#define DRAIN_STEPS_MAX 100000
#define OFFSETS 3000
#define MEMBERS 3

struct job {
    uint64_t member; /* 0: not held */
    int64_t due_ms;
    int count;
    bool is_inherited;
    bool is_dead;
    bool is_finished;
    bool was_parked; /* and so is out of the order of its key */
};

struct play {
    struct prng prng;
    struct share_window window;
    struct share_table table;
    struct job jobs[OFFSETS];
    struct share_record_key keys[OFFSETS];
    struct share_outcomes outcomes;
    int64_t sequence;
    size_t stored_bytes;
    bool writes_letters;
};

static int64_t draw(struct play *play, int64_t bound)
{
    return (int64_t)prng_below(&play->prng, (uint64_t)bound);
}

static struct wire_bytes view_of(const struct buf *buf)
{
    return (struct wire_bytes){buf->data, (int32_t)buf->length_bytes};
}

static struct buf *store(struct play *play, enum share_store_action action)
{
    const share_state state = {
        .start_offset = -1, .raft_group_id = 1, .sequence = ++play->sequence};
    struct wire_writer key;
    struct wire_writer value;
    struct wire_batch_writer batch;
    struct buf *loaded = NULL;
    wire_writer_init(&key, 0);
    wire_writer_init(&value, 0);
    share_key_encode(&(share_key){.group_id = wire_string_from("workers")}, &key);
    if (action == SHARE_STORE_WRITE) {
        share_state_encode_change(state, &play->window, &value);
    } else {
        share_state_encode(&state, &value);
    }
    wire_batch_writer_begin(&batch, 0);
    assert_int_equal(share_table_store(&play->table, action, view_of(key.buf), view_of(value.buf),
                                       &batch, &loaded),
                     WIRE_ERROR_NONE);
    struct buf *records = wire_batch_writer_finish(&batch);
    share_table_apply(&play->table, records->data, records->length_bytes);
    play->stored_bytes += records->length_bytes;
    play->window.saved_version = play->window.version;
    buf_release(records);
    wire_writer_free(&key);
    wire_writer_free(&value);
    return loaded;
}

static void finish(struct play *play, struct job *job, enum share_outcome outcome)
{
    play->outcomes.of[outcome] += !job->is_finished;
    *job = (struct job){.is_finished = true};
}

/* ---- Steps ---- */

static void deliver(struct play *play, uint64_t member, int64_t offset, int count)
{
    struct job *job = &play->jobs[offset];
    assert_false(job->is_finished || job->is_dead);
    assert_true(job->member == 0 || (job->is_inherited && job->member == member));
    assert_true(job->due_ms <= play->window.now_ms);
    assert_int_equal(count, job->count + (job->member == 0));
    *job = (struct job){.member = member, .count = count, .was_parked = job->was_parked};
    for (int64_t i = 0; play->window.rules.orders_keys && i < offset; i++) {
        if (play->keys[i].key == play->keys[offset].key && play->keys[i].key != SHARE_KEY_NONE &&
            !play->jobs[i].was_parked) {
            assert_true(play->jobs[i].is_finished || play->jobs[i].is_dead);
        }
    }
}

static void fetch(struct play *play, uint64_t member)
{
    int64_t wanted = share_window_keys_wanted(&play->window, OFFSETS);
    if (wanted >= 0) {
        share_window_set_keys(
            &play->window, (struct share_span){wanted, wanted + 1 + draw(play, OFFSETS - wanted)},
            play->keys, OFFSETS, true);
    }
    struct share_claim claim = {
        .holder = {member, member}, .records_left = 1 + draw(play, 200), .is_exact = true};
    share_window_acquire(
        &play->window, &claim,
        share_window_offer(&play->window, member, OFFSETS, claim.records_left, OFFSETS));
    for (uint32_t i = 0; i < claim.count; i++) {
        for (int64_t offset = claim.acquired[i].first_offset;
             offset <= claim.acquired[i].last_offset; offset++) {
            deliver(play, member, offset, claim.acquired[i].delivery_count);
        }
    }
    memory_free(claim.acquired);
}

static void acknowledge(struct play *play, uint64_t member)
{
    static const int8_t types[] = {SHARE_ACCEPT, SHARE_RELEASE, SHARE_REJECT};
    static struct share_acknowledgement list[OFFSETS];
    const struct share_rules *rules = &play->window.rules;
    int32_t count = 0;
    for (int64_t offset = 0; offset < OFFSETS; offset++) {
        struct job *job = &play->jobs[offset];
        if (job->member != member || draw(play, 10) == 0) {
            continue;
        }
        const int8_t *type = &types[draw(play, sizeof types)];
        list[count++] = (struct share_acknowledgement){offset, offset, type, 1};
        *job = (struct job){.due_ms = play->window.now_ms + (rules->backoff_ms << (job->count - 1)),
                            .count = job->count,
                            .was_parked = job->was_parked,
                            .is_dead =
                                *type == SHARE_REJECT || job->count == rules->delivery_count_limit};
        if (*type == SHARE_ACCEPT) {
            finish(play, job, SHARE_ACCEPTED);
        }
    }
    if (count > 0) {
        assert_int_equal(share_window_acknowledge(
                             &play->window, (struct share_holder){member + 1, 0}, list, count),
                         WIRE_ERROR_INVALID_RECORD_STATE);
        assert_int_equal(share_window_acknowledge(
                             &play->window, (struct share_holder){member, member}, list, count),
                         WIRE_ERROR_NONE);
    }
}

static void write_letters(struct play *play)
{
    struct share_letter letters[SHARE_LETTERS_MAX];
    uint32_t count = share_window_list_letters(&play->window, 0, letters);
    for (uint32_t i = 0; i < count; i++) {
        struct job *job = &play->jobs[letters[i].offset];
        assert_true(job->is_dead);
        assert_int_equal(letters[i].delivery_count, job->count);
        letters[i].outcome = SHARE_DEAD_LETTER;
        letters[i].is_postponed = draw(play, 4) == 0;
        if (!letters[i].is_postponed) {
            finish(play, job, SHARE_DEAD_LETTER);
        }
    }
    share_window_archive(&play->window, letters, count);
}

static void unpark(struct play *play)
{
    int64_t count = 0;
    for (struct job *job = play->jobs; job != play->jobs + OFFSETS; job++) {
        count += job->is_dead;
        *job = job->is_dead ? (struct job){.was_parked = true} : *job;
    }
    int64_t part = draw(play, count + 1);
    assert_int_equal(share_window_unpark(&play->window, part), part);
    assert_int_equal(share_window_unpark(&play->window, INT64_MAX), count - part);
}

/* The members from member_count on have left. */
static void change_leader(struct play *play, size_t member_count)
{
    static const uint64_t members[MEMBERS] = {1, 2, 3};
    struct buf *snapshot = share_table_snapshot_write(&play->table);
    assert_true(share_table_snapshot_restore(&play->table, snapshot->data, snapshot->length_bytes));
    struct buf *loaded = store(play, SHARE_STORE_LOAD);
    share_state state;
    assert_true(share_state_decode(&state, view_of(loaded), &play->table.arena));
    assert_true(share_state_restore(&state, &play->window));
    share_window_keep_members(&play->window, members, member_count);
    for (struct job *job = play->jobs; job != play->jobs + OFFSETS; job++) {
        job->count -= job->member > member_count;
        job->member = job->member > member_count ? 0 : job->member;
        job->is_inherited = job->member != 0;
    }
    buf_release(loaded);
    buf_release(snapshot);
}

static void compare(const struct play *play)
{
    struct share_counts counts = {0};
    int64_t start_offset = OFFSETS;
    for (int64_t offset = OFFSETS; offset-- > 0;) {
        const struct job *job = &play->jobs[offset];
        start_offset = job->is_finished ? start_offset : offset;
        counts.unfinished += !job->is_finished;
        counts.acquired += job->member != 0;
        counts.archiving += job->is_dead;
    }
    assert_int_equal(share_window_start_offset(&play->window), start_offset);
    assert_int_equal(share_window_lag(&play->window, OFFSETS), counts.unfinished);
    assert_int_equal(share_window_counts(&play->window).acquired, counts.acquired);
    assert_int_equal(share_window_counts(&play->window).archiving, counts.archiving);
    assert_memory_equal(&play->window.outcomes, &play->outcomes, sizeof play->outcomes);
    assert_true(play->window.deferred.count <= play->window.rules.deferred_max);
}

static void take_step(struct play *play, bool has_faults)
{
    int64_t choice = draw(play, has_faults ? 43 : 40);
    uint64_t member = 1 + (uint64_t)draw(play, MEMBERS);
    if (choice == 42 && share_window_start_offset(&play->window) + 5 < OFFSETS) {
        int64_t start_offset = share_window_start_offset(&play->window) + 5;
        share_window_follow_start(&play->window, start_offset);
        for (int64_t offset = 0; offset < start_offset; offset++) {
            finish(play, &play->jobs[offset], SHARE_DROPPED_RETENTION);
        }
    } else if (choice >= 40) {
        change_leader(play, member);
    } else if (choice < 20) {
        fetch(play, member);
    } else if (choice < 36) {
        acknowledge(play, member);
    } else if (play->window.rules.give_up == SHARE_GIVE_UP_PARKS) {
        if (choice == 39) {
            unpark(play);
        }
    } else if (play->writes_letters || !has_faults) {
        write_letters(play);
    }
    share_window_set_time(&play->window, play->window.now_ms + draw(play, 30));
    if (play->window.version != play->window.saved_version) {
        (void)store(play, SHARE_STORE_WRITE);
    }
    compare(play);
}

static struct play *begin(uint64_t seed)
{
    struct play *play = memory_allocate_zeroed(sizeof *play);
    prng_init(&play->prng, seed);
    play->window.rules = (struct share_rules){.lock_ms = INT32_MAX,
                                              .delivery_count_limit = 2,
                                              .unfinished_max = 300,
                                              .backoff_ms = 1000,
                                              .backoff_max_ms = INT32_MAX,
                                              .deferred_max = SHARE_DEFERRED_MAX,
                                              .give_up = SHARE_GIVE_UP_WRITES_LETTER};
    share_table_init(&play->table, SIZE_MAX);
    share_window_reset(&play->window, 0);
    buf_release(store(play, SHARE_STORE_LOAD));
    (void)store(play, SHARE_STORE_WRITE);
    return play;
}

static void end(struct play *play)
{
    (void)store(play, SHARE_STORE_DELETE);
    assert_int_equal(play->table.bytes, 0);
    share_table_clear(&play->table);
    share_window_free(&play->window);
    memory_free(play);
}

static void test_every_job_is_accounted_for_and_ends(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct play *play = begin(seed);
        struct share_rules *rules = &play->window.rules;
        rules->orders_keys = seed % 3 == 0;
        rules->delivery_count_limit = 2 + (int32_t)draw(play, 3);
        rules->backoff_ms = (int32_t)draw(play, 3) * 100;
        rules->deferred_max = draw(play, 3) == 0 ? 50 : SHARE_DEFERRED_MAX;
        play->writes_letters = draw(play, 2) == 0;
        rules->give_up = seed % 4 == 0 ? SHARE_GIVE_UP_PARKS : SHARE_GIVE_UP_WRITES_LETTER;
        for (int64_t offset = 0; offset < OFFSETS; offset++) {
            play->keys[offset] =
                (struct share_record_key){offset, SHARE_KEY_NONE + 16 * (uint64_t)draw(play, 200)};
        }
        for (int i = 0; share_window_lag(&play->window, OFFSETS) > 0; i++) {
            assert_true(i < DRAIN_STEPS_MAX);
            take_step(play, i < STEPS);
        }
        end(play);
    }
}

static void test_waiting_retries_neither_fill_the_window_nor_each_write(void **state)
{
    enum { WRITES = 100000, TAKEN = 10 };
    int8_t types[TAKEN] = {SHARE_RELEASE};
    struct play *play = begin(0);
    (void)state;
    memset(types + 1, SHARE_ACCEPT, TAKEN - 1);
    for (int64_t offset = 0; offset < (int64_t)WRITES * TAKEN; offset += TAKEN) {
        const struct share_acknowledgement all = {offset, offset + TAKEN - 1, types, TAKEN};
        struct share_claim claim = {.holder = {1, 1}};
        share_window_acquire(&play->window, &claim, (struct share_span){offset, offset + TAKEN});
        assert_int_equal(share_window_acknowledge(&play->window, claim.holder, &all, 1),
                         WIRE_ERROR_NONE);
        share_window_set_time(&play->window, 0);
        (void)store(play, SHARE_STORE_WRITE);
        memory_free(claim.acquired);
    }
    assert_in_range(play->stored_bytes / WRITES, 1, 1000);
    change_leader(play, 0);
    assert_int_equal(share_window_counts(&play->window).retrying, WRITES);
    assert_int_equal(share_window_next_ms(&play->window), 1000);
    end(play);
}

static void test_parked_records_leave_the_window_and_come_back_in_portions(void **state)
{
    enum { PARKED = 20000, TAKEN = 100 };
    static const int8_t reject = SHARE_REJECT;
    struct play *play = begin(0);
    struct share_window *window = &play->window;
    (void)state;
    window->rules.give_up = SHARE_GIVE_UP_PARKS;
    for (int64_t offset = 0; offset < PARKED; offset += TAKEN) {
        const struct share_acknowledgement all = {offset, offset + TAKEN - 1, &reject, 1};
        struct share_claim claim = {.holder = {1, 1}};
        share_window_acquire(window, &claim, (struct share_span){offset, offset + TAKEN});
        assert_int_equal(share_window_acknowledge(window, claim.holder, &all, 1), WIRE_ERROR_NONE);
        share_window_set_time(window, offset);
        (void)store(play, SHARE_STORE_WRITE);
        memory_free(claim.acquired);
    }
    change_leader(play, 0);
    share_window_set_time(window, INT32_MAX);
    assert_int_equal(window->ranges.count, 0);
    assert_int_equal(share_window_next_ms(window), INT64_MAX);
    assert_int_equal(share_window_parked(window), PARKED);
    assert_int_equal(share_window_start_offset(window), 0);
    assert_int_equal(share_window_first_unparked(window), PARKED);
    assert_int_equal(share_window_unpark(window, INT64_MAX), PARKED);
    assert_int_equal(share_window_first_unparked(window), 0);
    assert_int_equal(share_window_room(window), window->rules.unfinished_max / 2);
    end(play);
}

static void test_an_unparked_record_waits_for_the_held_one_of_its_key(void **state)
{
    static const int8_t types[] = {SHARE_REJECT, SHARE_ACCEPT};
    static const struct share_record_key keys[] = {{0, SHARE_KEY_HASH_MIN},
                                                   {1, SHARE_KEY_HASH_MIN}};
    struct play *play = begin(0);
    struct share_window *window = &play->window;
    struct share_claim claim = {.holder = {1, 1}, .records_left = 2, .is_exact = true};
    (void)state;
    window->rules.give_up = SHARE_GIVE_UP_PARKS;
    window->rules.orders_keys = true;
    share_window_set_time(window, 0);
    share_window_set_keys(window, (struct share_span){0, 2}, keys, 2, true);
    for (int64_t offset = 0; offset < 2; offset++) {
        const struct share_acknowledgement verdict = {offset, offset, &types[offset], 1};
        share_window_acquire(window, &claim, share_window_offer(window, 1, 2, 2, 2));
        assert_int_equal(share_window_unpark(window, 1), offset);
        share_window_set_keys(window, (struct share_span){0, 1}, keys, 1, true);
        assert_int_equal(share_window_offer(window, 1, 2, 2, 2).end_offset, 0);
        assert_int_equal(share_window_acknowledge(window, claim.holder, &verdict, 1),
                         WIRE_ERROR_NONE);
        share_window_set_time(window, 0);
    }
    assert_int_equal(share_window_offer(window, 1, 2, 2, 2).end_offset, 1);
    memory_free(claim.acquired);
    end(play);
}

static void test_a_state_that_names_an_offset_twice_is_refused(void **state)
{
    (void)state;
    for (int64_t offset = 4; offset <= 6; offset++) {
        struct share_window window = {0};
        struct wire_writer writer;
        share_window_restore(&window, (struct share_range){.end_offset = 5});
        window.end_offset = 100;
        struct share_deferred_list *list =
            share_deferred_list(&window.deferred, (struct share_deferred_kind){0});
        share_deferred_add(&window.deferred, list, (struct share_failure){6, 0});
        share_deferred_add(&window.deferred, list, (struct share_failure){offset, 0});
        wire_writer_init(&writer, 0);
        share_state_encode_window((share_state){.raft_group_id = 1}, &window, &writer);
        assert_int_equal(share_state_starts_at(view_of(writer.buf), 0), offset == 5);
        wire_writer_free(&writer);
        share_window_free(&window);
    }
}

/* numbers: the varlongs behind the outcomes, up to -1; a member is eight of them. */
static bool is_restored(const int64_t *numbers, int64_t checkpoint_id)
{
    struct wire_writer window;
    struct wire_writer value;
    wire_writer_init(&window, 0);
    wire_writer_init(&value, 0);
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        wire_write_varlong(&window, 0);
    }
    for (; *numbers != -1; numbers++) {
        wire_write_varlong(&window, *numbers);
    }
    share_state_encode(&(share_state){.raft_group_id = 1,
                                      .window = view_of(window.buf),
                                      .checkpoint_id = checkpoint_id},
                       &value);
    bool is_valid = share_state_starts_at(view_of(value.buf), 0);
    wire_writer_free(&window);
    wire_writer_free(&value);
    return is_valid;
}

static void test_a_damaged_window_is_refused(void **state)
{
    static const int64_t whole[] = {0, 1, 5, 1, 1, 1, 1, 1, 1, 1, 1, 0, 0, -1};
    static const int64_t damaged[][16] = {
        {0, -2, -1},                                 /* a negative length */
        {0, SHARE_UNFINISHED_MAX + 1, 0, 0, 0, -1},  /* too many records */
        {0, 1, 5, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, -1}, /* a lock of nobody */
        {0, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 0, 0, -1}, /* a lock without a delivery */
        {0, 0, 5, 1, 1, 1, 1, 1, 1, 1, 1, 0, 0, -1}, /* deferred locks */
        {3, 1, 0, 0, 0, -1},                         /* another start offset */
        {5, 0, 4, 0, 3, 0, 9, 0, -1},                /* a retry beyond the end */
        {1, 0, 4, 0, 2, 0, 0, -1},                   /* more retries than offsets */
    };
    (void)state;
    assert_true(is_restored(whole, 0));
    assert_false(is_restored(whole, 7));
    for (size_t i = 0; i < sizeof damaged / sizeof damaged[0]; i++) {
        assert_false(is_restored(damaged[i], 0));
    }
}

/* Returns how many of the first 1000 offsets may be acquired, when only these have records. */
static int64_t ready_count_with(int64_t first_offset, bool is_whole)
{
    const struct share_record_key keys[] = {{first_offset, 1000}, {first_offset + 2, 1000}};
    struct share_window window = {.rules = {.unfinished_max = 100, .orders_keys = true}};
    share_window_reset(&window, 0);
    share_window_set_time(&window, 1);
    share_window_set_keys(&window, (struct share_span){0, 1000}, keys, 2, is_whole);
    assert_int_equal(share_window_keys_wanted(&window, 1000), -1);
    int64_t count = window.order.ready_count;
    share_window_free(&window);
    return count;
}

static void test_offsets_without_a_record_block_no_key(void **state)
{
    (void)state;
    assert_int_equal(ready_count_with(5, true), 99);
    assert_int_equal(ready_count_with(500, true), 0); /* a fetch skips the long gap */
    assert_int_equal(ready_count_with(500, false), 100);
}

static void test_version_0_skips_the_tags_of_locks_and_outcomes(void **state)
{
    /* One group, topic and partition, up to the partition's tags. */
    static const uint8_t head[44] = {[4] = 2, 1, 2, 1, [24] = 2};
    struct describe_share_group_offsets_response response;
    share_state stored = {.window = {head, 1}, .checkpoint_id = 1, .checkpoint = {head, 1}};
    struct wire_writer writer;
    struct wire_cursor cursor;
    struct arena arena;
    (void)state;
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    wire_writer_init(&writer, 0);
    share_snapshot_value_record_encode(&stored, 1, &writer);
    wire_write_raw(&writer, head, sizeof head);
    wire_write_int8(&writer, 12);
    for (uint8_t tag = 0; tag < 12; tag++) { /* from 10000 on, each with one byte */
        wire_write_raw(&writer, (uint8_t[]){(uint8_t)(0x90 + tag), 0x4e, 1, 1}, 4);
    }
    wire_write_raw(&writer, (uint8_t[6]){0}, 6);
    wire_cursor_init(&cursor, writer.buf->data, writer.buf->length_bytes, &arena);
    assert_true(share_snapshot_value_record_decode(&stored, 0, &cursor));
    assert_int_equal(stored.checkpoint_id, 0);
    assert_true(describe_share_group_offsets_response_decode(&response, 0, &cursor));
    assert_true(wire_expect_end(&cursor));
    assert_int_equal(response.groups->topics->partitions->obstacle, 0);
    wire_writer_free(&writer);
    arena_free(&arena);
}

static void test_every_obstacle_has_a_text(void **state)
{
    (void)state;
    for (int obstacle = -1; obstacle <= SHARE_OBSTACLES; obstacle++) {
        assert_true(obstacle == SHARE_OBSTACLE_NONE || *share_obstacle_text(obstacle) != '\0');
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_job_is_accounted_for_and_ends),
        cmocka_unit_test(test_waiting_retries_neither_fill_the_window_nor_each_write),
        cmocka_unit_test(test_parked_records_leave_the_window_and_come_back_in_portions),
        cmocka_unit_test(test_an_unparked_record_waits_for_the_held_one_of_its_key),
        cmocka_unit_test(test_a_state_that_names_an_offset_twice_is_refused),
        cmocka_unit_test(test_a_damaged_window_is_refused),
        cmocka_unit_test(test_offsets_without_a_record_block_no_key),
        cmocka_unit_test(test_version_0_skips_the_tags_of_locks_and_outcomes),
        cmocka_unit_test(test_every_obstacle_has_a_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * test_model.c -- plays seeded random histories on a window, and on a model that keeps each offset
 * by itself.  After every step both must agree about every offset.
 */
#include "base/memory.h"
#include "base/prng.h"
#include "share/records.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SEEDS 200
#define STEPS 300
#define OFFSETS 400
#define OWNERS 3
#define LIST_MAX 4
#define TYPES_MAX 8

enum fate { NEW, AVAILABLE, HELD, ARCHIVING, FINISHED };

struct record {
    enum fate fate;
    uint64_t owner;
    int64_t due_ms;
    int count;
    bool is_unsaved; /* its last failure */
};

struct play {
    struct prng prng;
    struct share_window window;
    struct record records[OFFSETS];
    struct record saved[OFFSETS];
    struct buf *stored;
    int64_t now_ms;
    int64_t log_end;
};

static int64_t draw(struct play *play, int64_t bound)
{
    return (int64_t)prng_below(&play->prng, (uint64_t)bound);
}

/* ---- The model ---- */

static int64_t backoff_end(const struct play *play, int count)
{
    int64_t wait_ms = play->window.rules.backoff_ms;
    for (int i = 1; i < count; i++) {
        wait_ms *= 2;
    }
    int64_t max_ms = play->window.rules.backoff_max_ms;
    return count == 0 ? 0 : play->now_ms + (wait_ms < max_ms ? wait_ms : max_ms);
}

static void fail_record(const struct play *play, struct record *record, bool is_rejected)
{
    const struct share_rules *rules = &play->window.rules;
    bool is_dead = is_rejected || record->count >= rules->delivery_count_limit;
    record->fate = !is_dead                                ? AVAILABLE
                   : rules->give_up != SHARE_GIVE_UP_DROPS ? ARCHIVING
                                                           : FINISHED;
    record->due_ms = backoff_end(play, record->count);
    record->is_unsaved = true;
}

static bool is_ready(const struct play *play, const struct record *record)
{
    return record->fate == AVAILABLE && !record->is_unsaved && record->due_ms <= play->now_ms;
}

static int64_t first_with(const struct play *play, enum fate lowest, enum fate highest)
{
    int64_t offset = 0;
    while (offset < OFFSETS &&
           (play->records[offset].fate < lowest || play->records[offset].fate > highest)) {
        offset++;
    }
    return offset;
}

static void compare(const struct play *play)
{
    static const enum fate fates[] = {
        [SHARE_AVAILABLE] = AVAILABLE, [SHARE_ACQUIRED] = HELD, [SHARE_ARCHIVING] = ARCHIVING};
    const struct share_window *window = &play->window;
    const struct share_range *range = window->ranges.at;
    int64_t counts[FINISHED + 1] = {0};
    int64_t due_ms = INT64_MAX;
    for (int64_t offset = 0, i = 0; offset < OFFSETS; offset++) {
        const struct record *record = &play->records[offset];
        i += i < window->ranges.count && range[i].end_offset <= offset;
        bool is_listed = i < window->ranges.count && range[i].first_offset <= offset;
        enum fate unlisted = offset < window->end_offset ? FINISHED : NEW;
        assert_int_equal(record->fate, is_listed ? fates[range[i].state] : unlisted);
        assert_true(!is_listed || range[i].delivery_count == record->count);
        assert_true(record->fate != HELD || range[i].owner == record->owner);
        counts[record->fate]++;
        bool waits =
            record->fate == HELD || (record->fate == AVAILABLE && record->due_ms > play->now_ms);
        due_ms = waits && record->due_ms < due_ms ? record->due_ms : due_ms;
    }
    assert_int_equal(window->due_ms, due_ms);
    assert_int_equal(window->counts.acquired, counts[HELD]);
    assert_int_equal(window->counts.archiving, counts[ARCHIVING]);
    assert_int_equal(share_window_lag(window, OFFSETS), OFFSETS - counts[FINISHED]);
    assert_int_equal(share_window_start_offset(window), first_with(play, NEW, ARCHIVING));
}

/* ---- Steps ---- */

/* Returns the oldest record that a fetch must get, or the log's end. */
static int64_t next_to_deliver(const struct play *play)
{
    int64_t unfinished = 0;
    int64_t letters = 0; /* so many archiving records take no room */
    for (int64_t offset = 0; offset < play->log_end; offset++) {
        const struct record *record = &play->records[offset];
        if (is_ready(play, record) ||
            (record->fate == NEW && unfinished - letters < play->window.rules.unfinished_max)) {
            return offset;
        }
        unfinished += record->fate != FINISHED;
        letters += record->fate == ARCHIVING && letters < SHARE_LETTERS_MAX;
    }
    return play->log_end;
}

static void take_claim(struct play *play, const struct share_claim *claim, int64_t records_max)
{
    int64_t total = 0;
    bool has_last_attempt = false;
    for (const struct share_acquired *at = claim->acquired; at != claim->acquired + claim->count;
         at++) {
        for (int64_t offset = at->first_offset; offset <= at->last_offset; offset++, total++) {
            struct record *record = &play->records[offset];
            assert_true(record->fate == NEW || is_ready(play, record));
            *record = (struct record){HELD, claim->holder.owner,
                                      play->now_ms + play->window.rules.lock_ms, record->count + 1,
                                      false};
            assert_int_equal(at->delivery_count, record->count);
            has_last_attempt |=
                record->count == play->window.rules.delivery_count_limit && record->count > 2;
        }
    }
    assert_true(!claim->is_exact || total <= records_max);
    assert_true(!has_last_attempt || total == 1);
}

static void fetch(struct play *play)
{
    int64_t records_max = 1 + draw(play, 12);
    int64_t next = next_to_deliver(play);
    struct share_span span =
        share_window_offer(&play->window, 0, play->log_end, records_max, draw(play, 9));
    assert_int_equal(span.end_offset > 0 ? span.first_offset : play->log_end, next);
    assert_true(span.end_offset <= play->log_end);
    if (span.end_offset == 0) {
        return;
    }
    span.end_offset += draw(play, 1 + (play->log_end - span.end_offset) % 5); /* a whole batch */
    if (draw(play, 10) == 0) {
        share_window_skip(&play->window, span, SHARE_SKIPPED);
        for (int64_t offset = span.first_offset; offset < span.end_offset; offset++) {
            struct record *record = &play->records[offset];
            record->fate = record->fate <= AVAILABLE ? FINISHED : record->fate;
        }
        return;
    }
    uint64_t owner = 1 + (uint64_t)draw(play, OWNERS);
    struct share_claim claim = {
        .holder = {owner, owner}, .records_left = records_max, .is_exact = draw(play, 2) == 0};
    int64_t middle = next + 1 + draw(play, span.end_offset - next);
    share_window_acquire(&play->window, &claim, (struct share_span){next, middle});
    share_window_acquire(&play->window, &claim, (struct share_span){middle, span.end_offset});
    assert_true(claim.count > 0 && claim.acquired[0].first_offset == next);
    take_claim(play, &claim, records_max);
    memory_free(claim.acquired);
}

/* Applies an acknowledgement to a copy of the model, and returns Kafka's error. */
static enum wire_error expect(const struct play *play, struct record *records, uint64_t owner,
                              const struct share_acknowledgement *at)
{
    enum wire_error error = WIRE_ERROR_NONE;
    int64_t start = first_with(play, NEW, ARCHIVING);
    for (int64_t offset = at->first_offset > start ? at->first_offset : start;
         offset <= at->last_offset; offset++) {
        struct record *record = &records[offset];
        int8_t type = at->types[at->type_count == 1 ? 0 : offset - at->first_offset];
        if (record->fate != HELD || record->owner != owner) {
            error =
                record->fate == NEW ? WIRE_ERROR_INVALID_REQUEST : WIRE_ERROR_INVALID_RECORD_STATE;
        } else if (type == SHARE_RENEW) {
            record->due_ms = play->now_ms + play->window.rules.lock_ms;
        } else if (type == SHARE_RELEASE || type == SHARE_REJECT) {
            fail_record(play, record, type == SHARE_REJECT);
        } else {
            record->fate = FINISHED;
        }
    }
    return error;
}

static void acknowledge(struct play *play)
{
    struct share_acknowledgement list[LIST_MAX];
    int8_t types[LIST_MAX][TYPES_MAX];
    struct record after[OFFSETS];
    uint64_t owner = 1 + (uint64_t)draw(play, OWNERS);
    bool is_careless = draw(play, 6) == 0;
    enum wire_error error = WIRE_ERROR_NONE;
    int32_t count = 0;
    memcpy(after, play->records, sizeof after);
    for (int64_t offset = is_careless ? draw(play, play->log_end + 1) : 0;
         offset < OFFSETS && count < LIST_MAX;) {
        int32_t length = 0;
        while (length < TYPES_MAX && offset + length < OFFSETS && draw(play, 8) != 0 &&
               (is_careless ||
                (after[offset + length].fate == HELD && after[offset + length].owner == owner))) {
            types[count][length++] = (int8_t)draw(play, SHARE_RENEW + 1);
        }
        if (length > 0) {
            list[count] = (struct share_acknowledgement){offset, offset + length - 1, types[count],
                                                         draw(play, 2) == 0 ? 1 : length};
            enum wire_error next = expect(play, after, owner, &list[count++]);
            error = next != WIRE_ERROR_NONE ? next : error;
        }
        offset += length + (length == 0);
    }
    if (count == 0) {
        return;
    }
    assert_true(share_acknowledgements_check(list, count) >= 0);
    assert_int_equal(
        share_window_acknowledge(&play->window, (struct share_holder){owner, owner}, list, count),
        error);
    if (error == WIRE_ERROR_NONE) {
        memcpy(play->records, after, sizeof after);
    }
}

static void pass_time_or_leave(struct play *play)
{
    uint64_t leaver = draw(play, 4) == 0 ? 1 + (uint64_t)draw(play, OWNERS) : 0;
    if (leaver != 0) {
        share_window_release(&play->window, leaver);
    } else {
        play->now_ms += draw(play, 30);
        share_window_set_time(&play->window, play->now_ms);
    }
    for (struct record *record = play->records; record != play->records + OFFSETS; record++) {
        if (record->fate == HELD && (record->owner == leaver || record->due_ms <= play->now_ms)) {
            fail_record(play, record, false);
        }
    }
}

/* Writes the model as an old state, which has Kafka's batches and no locks.  test_stored_locks.c
 * covers the states that leaders write today. */
static void encode_batches(const struct play *play, struct wire_writer *writer)
{
    static const int8_t stored[] = {[AVAILABLE] = 0, [HELD] = 0, [ARCHIVING] = 3, [FINISHED] = 2};
    struct share_snapshot_value_record_state_batch batches[OFFSETS];
    share_state state = {.raft_group_id = 1,
                         .start_offset = first_with(play, NEW, ARCHIVING),
                         .state_batches = batches};
    for (int64_t offset = state.start_offset; offset < first_with(play, NEW, NEW); offset++) {
        const struct record *record = &play->records[offset];
        int count = record->fate == FINISHED ? 0 : record->count - (record->fate == HELD);
        if (stored[record->fate] != 0 || count > 0) {
            batches[state.state_batches_count++] = (struct share_snapshot_value_record_state_batch){
                .first_offset = offset,
                .last_offset = offset,
                .delivery_state = stored[record->fate],
                .delivery_count = (int16_t)count};
        }
    }
    share_state_encode(&state, writer);
}

/* Writes only when the version has moved, as a leader does. */
static void save(struct play *play)
{
    if (play->window.version != play->window.saved_version) {
        struct wire_writer writer;
        wire_writer_init(&writer, 0);
        encode_batches(play, &writer);
        buf_release(play->stored);
        play->stored = wire_writer_take(&writer);
        play->window.saved_version = play->window.version;
    }
    for (int64_t offset = 0; offset < OFFSETS; offset++) {
        play->records[offset].is_unsaved = false;
    }
    memcpy(play->saved, play->records, sizeof play->saved);
}

/* The next leader has all that was saved, without the locks. */
static void change_leader(struct play *play)
{
    struct arena arena;
    share_state state;
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    assert_true(share_state_decode(
        &state, (struct wire_bytes){play->stored->data, (int32_t)play->stored->length_bytes},
        &arena));
    assert_true(share_state_restore(&state, &play->window));
    arena_free(&arena);
    bool is_behind_all = true;
    for (int64_t offset = OFFSETS; offset-- > 0;) {
        struct record *record = &play->records[offset];
        *record = play->saved[offset];
        record->count -= record->fate == HELD;
        record->fate = record->fate == HELD ? AVAILABLE : record->fate;
        record->due_ms = backoff_end(play, record->count);
        is_behind_all = is_behind_all && record->fate <= AVAILABLE && record->count == 0;
        record->fate = is_behind_all ? NEW : record->fate;
    }
}

static void finish_early(struct play *play)
{
    bool deletes = draw(play, 8) == 0;
    int64_t end = first_with(play, NEW, ARCHIVING) + draw(play, deletes ? 6 : 60);
    end = end < play->log_end ? end : play->log_end;
    if (deletes) {
        share_window_follow_start(&play->window, end);
    } else {
        struct share_letter letters[SHARE_LETTERS_MAX];
        uint32_t count = share_window_list_letters(&play->window, 0, letters);
        while (count > 0 && letters[count - 1].offset >= end) {
            count--;
        }
        share_window_archive(&play->window, letters, count);
    }
    for (struct record *record = play->records; record != play->records + end; record++) {
        if (deletes || (record->fate == ARCHIVING && !record->is_unsaved)) {
            record->fate = FINISHED;
        }
    }
}

static void play_seed(uint64_t seed)
{
    static void (*const steps[])(struct play *) = {
        fetch, fetch, fetch, acknowledge, acknowledge, pass_time_or_leave, save, finish_early};
    struct play *play = memory_allocate_zeroed(sizeof *play);
    prng_init(&play->prng, seed);
    struct share_rules *rules = &play->window.rules;
    rules->lock_ms = 20 + (int32_t)draw(play, 100);
    rules->delivery_count_limit = 1 + (int32_t)draw(play, 6);
    rules->unfinished_max = 1 + (int32_t)draw(play, 60);
    rules->backoff_ms = (int32_t)draw(play, 3) * 10;
    rules->backoff_max_ms = 50;
    rules->give_up = draw(play, 2) == 0 ? SHARE_GIVE_UP_WRITES_LETTER : SHARE_GIVE_UP_DROPS;
    share_window_reset(&play->window, 0);
    save(play);
    for (int i = 0; i < STEPS; i++) {
        play->log_end += draw(play, 1 + (OFFSETS - play->log_end) / 100);
        if (draw(play, 40) == 0) {
            change_leader(play);
        } else {
            steps[draw(play, sizeof steps / sizeof steps[0])](play);
        }
        compare(play);
    }
    share_window_free(&play->window);
    buf_release(play->stored);
    memory_free(play);
}

static void test_a_window_agrees_with_a_model_of_single_offsets(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        play_seed(seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_window_agrees_with_a_model_of_single_offsets)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

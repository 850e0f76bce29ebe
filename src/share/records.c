/* SPDX-License-Identifier: Apache-2.0
 *
 * records.c -- see records.h.
 *
 * As in Kafka, an offset that no batch of a state names is available and was never delivered.
 */
#include "share/records.h"

#include "base/memory.h"
#include "share/window_codec.h"
#include "share/window_pass.h"

#define KEY_VERSION 0
#define CHECKPOINT_KEY_VERSION 10000
#define VALUE_VERSION 0
#define FIELDS_VERSION 1

enum stored_state { STORED_AVAILABLE = 0, STORED_ACKNOWLEDGED = 2, STORED_ARCHIVING = 3 };

typedef struct share_snapshot_value_record_state_batch state_batch;

/* ---- Writing ---- */

void share_key_encode(const share_key *key, struct wire_writer *writer)
{
    wire_write_int16(writer, KEY_VERSION);
    share_snapshot_key_record_encode(key, KEY_VERSION, writer);
}

void share_state_encode(const share_state *state, struct wire_writer *writer)
{
    wire_write_int16(writer, VALUE_VERSION);
    share_snapshot_value_record_encode(state, FIELDS_VERSION, writer);
}

static struct wire_bytes bytes_of(const struct buf *buf)
{
    return buf != NULL ? (struct wire_bytes){buf->data, (int32_t)buf->length_bytes}
                       : (struct wire_bytes){0};
}

void share_state_encode_window(share_state state, const struct share_window *window,
                               struct wire_writer *writer)
{
    struct wire_writer records;
    wire_writer_init(&records, 256 + 12 * (size_t)window->ranges.count);
    window_encode(window, state.checkpoint_id == 0, &records);
    state.start_offset = share_window_start_offset(window);
    state.window = bytes_of(records.buf);
    share_state_encode(&state, writer);
    wire_writer_free(&records);
}

void share_state_encode_change(share_state state, struct share_window *window,
                               struct wire_writer *writer)
{
    struct buf *checkpoint = window_take_checkpoint(&window->deferred);
    state.checkpoint = bytes_of(checkpoint);
    state.checkpoint_id = window->deferred.checkpoint_id;
    share_state_encode_window(state, window, writer);
    buf_release(checkpoint);
}

struct buf *share_checkpoint_key(struct wire_bytes key)
{
    struct wire_writer writer;
    wire_writer_init(&writer, (size_t)key.length);
    wire_write_int16(&writer, CHECKPOINT_KEY_VERSION);
    wire_write_raw(&writer, key.data + sizeof(int16_t), (size_t)key.length - sizeof(int16_t));
    return wire_writer_take(&writer);
}

/* ---- Reading ---- */

static bool decode_key(share_key *key, struct wire_bytes bytes, int16_t version)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, bytes.data, bytes.length > 0 ? (size_t)bytes.length : 0, NULL);
    return wire_read_int16(&cursor) == version &&
           share_snapshot_key_record_decode(key, KEY_VERSION, &cursor) &&
           wire_expect_end(&cursor) && key->group_id.length > 0 && key->partition >= 0;
}

bool share_key_decode(share_key *key, struct wire_bytes bytes)
{
    return decode_key(key, bytes, KEY_VERSION);
}

bool share_key_is_checkpoint(struct wire_bytes key)
{
    share_key names;
    return decode_key(&names, key, CHECKPOINT_KEY_VERSION);
}

static bool has_valid_batches(const share_state *state)
{
    int64_t offset = state->start_offset;
    int64_t unfinished = 0;
    for (int32_t i = 0; i < state->state_batches_count; i++) {
        const state_batch *batch = &state->state_batches[i];
        bool is_finished = batch->delivery_state == STORED_ACKNOWLEDGED;
        if (offset < 0 || batch->first_offset < offset ||
            batch->last_offset < batch->first_offset || batch->last_offset == INT64_MAX ||
            batch->delivery_count < 0 || batch->delivery_count == INT16_MAX ||
            (!is_finished && batch->delivery_state != STORED_AVAILABLE &&
             batch->delivery_state != STORED_ARCHIVING)) {
            return false;
        }
        unfinished += (is_finished ? batch->first_offset : batch->last_offset + 1) - offset;
        offset = batch->last_offset + 1;
    }
    return unfinished <= SHARE_UNFINISHED_MAX;
}

/* A record that was copied from a Kafka cluster names no Raft group. */
bool share_state_decode(share_state *state, struct wire_bytes bytes, struct arena *arena)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, bytes.data, bytes.length > 0 ? (size_t)bytes.length : 0, arena);
    return wire_read_int16(&cursor) == VALUE_VERSION &&
           share_snapshot_value_record_decode(state, FIELDS_VERSION, &cursor) &&
           wire_expect_end(&cursor) && state->raft_group_id > 0 && state->state_epoch >= 0 &&
           has_valid_batches(state);
}

static bool has_distinct_offsets(const struct share_window *window)
{
    const struct share_ranges *ranges = &window->ranges;
    int64_t *offsets = memory_allocate((size_t)window->deferred.count * sizeof *offsets);
    size_t count = 0;
    for (uint32_t i = 0; i < window->deferred.list_count; i++) {
        const struct share_failures *records = &window->deferred.lists[i].records;
        for (uint32_t j = records->first; j < records->end; j++) {
            offsets[count++] = records->at[j].offset;
        }
    }
    window_sort_offsets(offsets, count);
    bool are_distinct = true;
    for (size_t i = 0, place = 0; are_distinct && i < count; i++) {
        while (place < ranges->count && ranges->at[place].end_offset <= offsets[i]) {
            place++;
        }
        are_distinct = (i == 0 || offsets[i - 1] < offsets[i]) &&
                       (place == ranges->count || offsets[i] < ranges->at[place].first_offset);
    }
    memory_free(offsets);
    return are_distinct;
}

bool share_state_starts_at(struct wire_bytes bytes, int64_t start_offset)
{
    struct arena arena;
    share_state state;
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    struct share_window window = {0};
    bool is_valid = share_state_decode(&state, bytes, &arena) &&
                    state.start_offset == start_offset &&
                    (start_offset < 0 ||
                     (share_state_restore(&state, &window) && has_distinct_offsets(&window)));
    share_window_free(&window);
    arena_free(&arena);
    return is_valid;
}

void share_state_join(share_state *state, struct wire_bytes checkpoint_value)
{
    struct arena arena;
    share_state holder;
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    if (state->checkpoint_id != 0 && share_state_decode(&holder, checkpoint_value, &arena)) {
        state->checkpoint = holder.checkpoint;
    }
    arena_free(&arena);
}

static void restore_batches(const share_state *state, struct share_window *window)
{
    for (int32_t i = 0; i < state->state_batches_count; i++) {
        const state_batch *batch = &state->state_batches[i];
        struct share_range range = {.first_offset = window->end_offset,
                                    .end_offset = batch->first_offset};
        share_window_restore(window, range);
        range.end_offset = batch->last_offset + 1;
        range.first_offset =
            batch->delivery_state == STORED_ACKNOWLEDGED ? range.end_offset : batch->first_offset;
        range.delivery_count = batch->delivery_count;
        if (batch->delivery_state == STORED_ARCHIVING) {
            range.state = SHARE_ARCHIVING;
            range.is_rejected = batch->delivery_count < window->rules.delivery_count_limit;
        }
        share_window_restore(window, range);
    }
}

bool share_state_restore(const share_state *state, struct share_window *window)
{
    bool is_valid = true;
    share_window_reset(window, state->start_offset);
    if (state->window.length <= 0) {
        restore_batches(state, window);
    } else if (state->checkpoint_id != window_checkpoint_id(state->checkpoint) ||
               !window_decode(window, state->window, state->checkpoint) ||
               share_window_start_offset(window) != state->start_offset) {
        share_window_reset(window, state->start_offset);
        is_valid = false;
    }
    window->saved_version = window->version;
    return is_valid;
}

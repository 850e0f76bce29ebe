/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_states.c -- a snapshot of __share_group_state.  Every state that loads into a window
 * must be written again in a form that loads the same.
 */
#include "base/assert.h"
#include "fuzz/fuzz.h"
#include "share/table.h"

static bool load(struct share_window *window, const struct buf *value)
{
    struct arena arena;
    share_state state;
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    ensure(share_state_decode(
        &state, (struct wire_bytes){value->data, (int32_t)value->length_bytes}, &arena));
    *window = (struct share_window){.rules = {.delivery_count_limit = 5, .backoff_ms = 10}};
    bool is_valid = state.start_offset < 0 || share_state_restore(&state, window);
    ensure(window->counts.unfinished <= SHARE_UNFINISHED_MAX);
    arena_free(&arena);
    return is_valid;
}

static void check_state(const struct buf *value)
{
    struct share_window window;
    struct share_window copy;
    struct wire_writer writer;
    (void)load(&window, value);
    share_window_set_time(&window, 15);
    wire_writer_init(&writer, 0);
    share_state_encode_window((share_state){.raft_group_id = 1}, &window, &writer);
    ensure(load(&copy, writer.buf));
    ensure(share_window_start_offset(&copy) == share_window_start_offset(&window));
    ensure(share_window_lag(&copy, INT64_MAX) == share_window_lag(&window, INT64_MAX));
    wire_writer_free(&writer);
    share_window_free(&window);
    share_window_free(&copy);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    struct share_table table;
    share_table_init(&table, SIZE_MAX);
    ensure(share_table_snapshot_restore(&table, data, length) == (table.bytes > 0));
    list_for_each(&table.entries, node)
    {
        check_state(container_of(node, struct share_entry, node)->committed.value);
    }
    share_table_clear(&table);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * window_order.c -- share.ordering=key: lets records into a window with the hashes of their keys,
 * and marks the first unfinished record of each key.
 *
 * Keys are not stored.  A new leader reads them again, and a record whose key is unread blocks all
 * later ones.  An archiving record blocks none.  When a parked one gets new attempts, a later
 * record of its key may be held already, and then goes first.
 *
 * Locality: the owner of the window.
 */
#include "share/window_pass.h"

#include <string.h>

/* With fewer records that may be acquired, the window takes as many new ones. */
#define READY_MIN 128

/* ---- Marks ---- */

struct key_set {
    uint32_t mask;
    uint16_t places[2 * SHARE_UNFINISHED_MAX]; /* in the ranges, plus 1; 0: free */
};

/* Returns false when the set has the key of this range already. */
static bool add_key(struct key_set *set, const struct share_range *ranges, uint32_t place)
{
    uint32_t slot = (uint32_t)ranges[place].key & set->mask;
    for (; set->places[slot] != 0; slot = (slot + 1) & set->mask) {
        if (ranges[set->places[slot] - 1].key == ranges[place].key) {
            return false;
        }
    }
    set->places[slot] = (uint16_t)(place + 1);
    return true;
}

static void mark(struct share_ranges *ranges, struct share_order *order)
{
    struct key_set set;
    set.mask = 1;
    while (set.mask + 1 < 2 * ranges->count) {
        set.mask = 2 * set.mask + 1;
    }
    memset(set.places, 0, (set.mask + 1) * sizeof set.places[0]);
    order->ready_count = 0;
    order->unread_offset = -1;
    for (uint32_t i = 0; i < ranges->count; i++) {
        if (ranges->at[i].state == SHARE_ACQUIRED && ranges->at[i].key >= SHARE_KEY_HASH_MIN) {
            (void)add_key(&set, ranges->at, i);
        }
    }
    for (uint32_t i = 0; i < ranges->count; i++) {
        struct share_range *range = &ranges->at[i];
        if (range->state == SHARE_ARCHIVING) {
            continue;
        }
        if (range->key == SHARE_KEY_UNREAD && order->unread_offset < 0) {
            order->unread_offset = range->first_offset;
        }
        range->is_next = order->unread_offset < 0 &&
                         (range->key < SHARE_KEY_HASH_MIN || add_key(&set, ranges->at, i));
        if (range->is_next && range->state == SHARE_AVAILABLE && range->due_ms == 0) {
            order->ready_count += length_of(range);
        }
    }
}

void window_mark_order(struct share_window *window)
{
    window->order.is_marked = window->rules.orders_keys;
    if (window->rules.orders_keys) {
        mark(&window->ranges, &window->order);
    }
}

/* ---- Keys ---- */

/* Retries from before the order was switched on enter the window first. */
int64_t share_window_keys_wanted(const struct share_window *window, int64_t visible_end)
{
    const struct share_order *order = &window->order;
    if (!order->is_marked) {
        return -1;
    }
    bool takes_more = order->ready_count < READY_MIN && share_window_room(window) > 0 &&
                      window->deferred.count == window->deferred.archiving &&
                      order->empty_end_offset <= window->end_offset;
    int64_t offset =
        order->unread_offset < 0 && takes_more ? window->end_offset : order->unread_offset;
    return offset < visible_end ? offset : -1;
}

struct key_cursor {
    const struct share_record_key *keys;
    uint32_t count;
    uint32_t place;
    uint64_t other_key;
};

/* Returns the offset of the first record from this offset on, or INT64_MAX. */
static int64_t seek(struct key_cursor *cursor, int64_t offset)
{
    while (cursor->place < cursor->count && cursor->keys[cursor->place].offset < offset) {
        cursor->place++;
    }
    return cursor->place < cursor->count ? cursor->keys[cursor->place].offset : INT64_MAX;
}

static bool set_key(struct share_window *window, struct share_range *range, void *context)
{
    struct key_cursor *cursor = context;
    int64_t distance = seek(cursor, range->first_offset) - range->first_offset;
    (void)window;
    shorten(range, distance > 0 ? distance : 1);
    if (range->key == SHARE_KEY_UNREAD) {
        range->key = distance > 0 ? cursor->other_key : cursor->keys[cursor->place].key;
    }
    return true;
}

void share_window_set_keys(struct share_window *window, struct share_span span,
                           const struct share_record_key *keys, uint32_t count, bool is_whole)
{
    struct key_cursor cursor = {keys, count, 0, is_whole ? SHARE_KEY_NO_RECORD : SHARE_KEY_NONE};
    int64_t record_offset = min_i64(seek(&cursor, span.first_offset), span.end_offset);
    if (is_whole && span.first_offset == window->end_offset &&
        record_offset > span.first_offset + READY_MIN) {
        window->order.empty_end_offset = record_offset; /* a fetch skips these at once */
        return;
    }
    if (span.first_offset == window->end_offset) {
        struct share_range fresh = {.first_offset = span.first_offset,
                                    .end_offset = span.end_offset};
        shorten(&fresh, min_i64(READY_MIN, share_window_room(window)));
        window_append(window, &fresh);
        window->end_offset = fresh.end_offset;
    }
    window_rewrite(window, span, set_key, &cursor);
}

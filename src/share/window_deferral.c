/* SPDX-License-Identifier: Apache-2.0
 *
 * window_deferral.c -- moves waiting records from a window to its deferred ones, and back when they
 * are due.  Neither move raises the version, because each stored state has both.
 *
 * Locality: the owner of the window.
 */
#include "share/window_pass.h"

#include <stdlib.h>

/* Due records in the window, beyond which the next ones stay deferred. */
#define RETRIES_MAX 512

struct share_counts share_window_counts(const struct share_window *window)
{
    const struct share_deferred *deferred = &window->deferred;
    struct share_counts counts = window->counts;
    counts.unfinished += deferred->count;
    counts.archiving += deferred->archiving;
    counts.retrying += deferred->count - deferred->archiving;
    return counts;
}

/* A changed back-off applies at once. */
static int64_t due_ms_of(const struct share_window *window, const struct share_deferred_list *list)
{
    if (share_deferred_length(list) == 0 || (list->kind.is_archiving && window_parks(window))) {
        return INT64_MAX;
    }
    return list->records.at[list->records.first].time_ms +
           (list->kind.is_archiving ? WINDOW_POSTPONED_MS
                                    : window_backoff_ms(&window->rules, list->kind.delivery_count));
}

int64_t share_window_next_ms(const struct share_window *window)
{
    int64_t next_ms = window->due_ms;
    for (uint32_t i = 0; i < window->deferred.list_count; i++) {
        int64_t due_ms = due_ms_of(window, &window->deferred.lists[i]);
        next_ms = due_ms > window->now_ms ? min_i64(next_ms, due_ms) : next_ms;
    }
    return next_ms;
}

/* ---- Out of the window ---- */

/* With the order of keys a record in back-off stays, because it blocks its key.  A saved archiving
 * record stays, because its letter may be under way.  Parked records all leave, so that they add
 * nothing to the cost of a change. */
static bool defer(struct share_window *window, struct share_range *range, void *context)
{
    int64_t *excess_letters = context;
    int64_t count = window->rules.deferred_max - window->deferred.count;
    bool is_archiving = range->state == SHARE_ARCHIVING;
    bool waits = is_archiving ? range->due_ms != 0 || window_parks(window)
                              : range->due_ms != 0 && range->state == SHARE_AVAILABLE &&
                                    !window->rules.orders_keys;
    if (!waits) {
        count = is_archiving && range->version > window->saved_version
                    ? min_i64(count, *excess_letters)
                    : 0;
    }
    const struct share_deferred_kind kind = {range->delivery_count, is_archiving,
                                             range->is_rejected};
    struct share_deferred_list *list =
        count > 0 ? share_deferred_list(&window->deferred, kind) : NULL;
    if (list == NULL) {
        return true;
    }
    shorten(range, count);
    *excess_letters -= is_archiving ? length_of(range) : 0;
    for (int64_t offset = range->first_offset; offset < range->end_offset; offset++) {
        share_deferred_add(&window->deferred, list, (struct share_failure){offset, window->now_ms});
    }
    return false;
}

/* ---- Back into it ---- */

struct recalled {
    int64_t offset;
    int64_t due_ms;
    struct share_deferred_kind kind;
};

static int by_offset(const void *left, const void *right)
{
    int64_t one = ((const struct recalled *)left)->offset;
    int64_t other = ((const struct recalled *)right)->offset;
    return (one > other) - (one < other);
}

/* Takes the records that have been due longest, and returns their number.  The order of keys needs
 * all retries in the window. */
static int64_t take_due(struct share_window *window, bool is_archiving, int64_t count_max,
                        struct recalled *taken)
{
    int64_t count = 0;
    for (; count < count_max; count++) {
        struct share_deferred_list *first = NULL;
        int64_t first_ms =
            window->rules.orders_keys && !is_archiving ? INT64_MAX : window->now_ms + 1;
        for (uint32_t i = 0; i < window->deferred.list_count; i++) {
            struct share_deferred_list *list = &window->deferred.lists[i];
            if (list->kind.is_archiving == is_archiving && due_ms_of(window, list) < first_ms) {
                first = list;
                first_ms = due_ms_of(window, list);
            }
        }
        if (first == NULL) {
            break;
        }
        taken[count] =
            (struct recalled){share_deferred_take(&window->deferred, first), first_ms, first->kind};
    }
    return count;
}

/* Only a state that is damaged names an offset twice. */
static void append_recalled(struct share_window *window, const struct recalled *record)
{
    const struct share_ranges *ranges = &window->ranges;
    const struct share_range range = {.first_offset = record->offset,
                                      .end_offset = record->offset + 1,
                                      .due_ms = record->due_ms,
                                      .version = record->kind.is_archiving ? window->version : 0,
                                      .state = record->kind.is_archiving ? SHARE_ARCHIVING
                                                                         : SHARE_AVAILABLE,
                                      .delivery_count = record->kind.delivery_count,
                                      .is_rejected = record->kind.is_rejected};
    if (ranges->count == 0 || ranges->at[ranges->count - 1].end_offset <= record->offset) {
        window_append(window, &range);
    }
}

/* Returns false when no record has come back. */
static bool recall(struct share_window *window)
{
    struct recalled taken[RETRIES_MAX + SHARE_LETTERS_MAX];
    const struct share_counts *counts = &window->counts;
    int64_t room = SHARE_UNFINISHED_MAX - counts->unfinished;
    /* New records need room for their turn. */
    int64_t due_max = min_i64(RETRIES_MAX, (window->rules.unfinished_max + 1) / 2);
    int64_t due = counts->unfinished - counts->acquired - counts->archiving - counts->backing_off;
    int64_t retries = min_i64(due_max, window->rules.unfinished_max - counts->acquired) - due;
    int64_t count = take_due(
        window, false, min_i64(room, window->rules.orders_keys ? RETRIES_MAX : retries), taken);
    count += take_due(window, true, min_i64(room - count, SHARE_LETTERS_MAX - counts->archiving),
                      taken + count);
    if (count == 0) {
        return false;
    }
    qsort(taken, (size_t)count, sizeof *taken, by_offset);
    struct share_ranges before = window_begin_pass(window);
    for (int64_t i = 0, place = 0; i < count || place < before.count;) {
        if (i == count ||
            (place < before.count && before.at[place].first_offset <= taken[i].offset)) {
            window_append(window, &before.at[place++]);
        } else {
            append_recalled(window, &taken[i++]);
        }
    }
    window_mark_order(window);
    return true;
}

void window_defer_and_recall(struct share_window *window)
{
    const struct share_counts *counts = &window->counts;
    int64_t excess_letters = counts->archiving - (window_parks(window) ? 0 : SHARE_LETTERS_MAX);
    if (window->deferred.count < window->rules.deferred_max &&
        (excess_letters > 0 || counts->postponed > 0 ||
         (counts->backing_off > 0 && !window->rules.orders_keys))) {
        window_rewrite(window, WINDOW_EVERYTHING, defer, &excess_letters);
    }
    while (window->deferred.count > 0 && recall(window)) {
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * window_parking.c -- counts the parked records of a window, and gives them new attempts.
 *
 * A parked record is stored like one that waits for its dead letter, and only rules.give_up tells
 * them apart.  So a change of the queue's configs also applies to the records that are parked
 * already: they become dead letters, or are dropped.
 *
 * Locality: the owner of the window.
 */
#include "base/memory.h"
#include "share/window_pass.h"

int64_t share_window_parked(const struct share_window *window)
{
    return window_parks(window) ? share_window_counts(window).archiving : 0;
}

int64_t share_window_first_unparked(const struct share_window *window)
{
    const struct share_ranges *ranges = &window->ranges;
    uint32_t place = 0;
    while (window_parks(window) && place < ranges->count &&
           ranges->at[place].state == SHARE_ARCHIVING) {
        place++;
    }
    return min_i64(place < ranges->count ? ranges->at[place].first_offset : window->end_offset,
                   share_deferred_lowest_offset(&window->deferred, !window_parks(window)));
}

static bool unpark_range(struct share_window *window, struct share_range *range, void *context)
{
    int64_t *count_left = context;
    (void)window;
    if (range->state == SHARE_ARCHIVING && *count_left > 0) {
        shorten(range, *count_left);
        *count_left -= length_of(range);
        *range = (struct share_range){.first_offset = range->first_offset,
                                      .end_offset = range->end_offset,
                                      .key = range->key,
                                      .state = SHARE_AVAILABLE};
    }
    return true;
}

/* Moves the records to the list of the delivery count 0, which has no back-off.  They enter the
 * window from there like retries, a few hundred at a time, so new records keep their turn. */
static void unpark_deferred(struct share_window *window, int64_t count)
{
    struct share_deferred *deferred = &window->deferred;
    struct share_deferred_list *due =
        share_deferred_list(deferred, (struct share_deferred_kind){0});
    int64_t *offsets = memory_allocate((size_t)count * sizeof *offsets);
    int64_t taken = 0;
    for (uint32_t i = 0; i < deferred->list_count; i++) {
        struct share_deferred_list *list = &deferred->lists[i];
        while (list->kind.is_archiving && share_deferred_length(list) > 0 && taken < count) {
            offsets[taken++] = share_deferred_take(deferred, list);
        }
    }
    window_sort_offsets(offsets, (size_t)taken);
    for (int64_t i = 0; i < taken; i++) {
        share_deferred_add(deferred, due, (struct share_failure){offsets[i], window->now_ms});
    }
    memory_free(offsets);
}

int64_t share_window_unpark(struct share_window *window, int64_t count_max)
{
    int64_t count = min_i64(count_max, share_window_parked(window));
    if (count <= 0) {
        return 0;
    }
    /* Parked records stay in the window only while the deferred lists are full. */
    int64_t count_left = count;
    window_rewrite(window, WINDOW_EVERYTHING, unpark_range, &count_left);
    if (count_left > 0) {
        unpark_deferred(window, count_left);
    }
    window->version++;
    window_defer_and_recall(window);
    return count;
}

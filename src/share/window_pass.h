/* SPDX-License-Identifier: Apache-2.0
 *
 * window_pass.h -- the pass by which every change rewrites the ranges of a window.
 *
 * Locality: the owner of the window.
 *
 * Private: for the files of the window.
 */
#ifndef SHARE_WINDOW_PASS_H
#define SHARE_WINDOW_PASS_H

#include "base/min_max.h"
#include "share/window.h"

#include <stdlib.h>

#define WINDOW_EVERYTHING ((struct share_span){0, INT64_MAX})
#define WINDOW_POSTPONED_MS 1000

static inline int64_t length_of(const struct share_range *range)
{
    return range->end_offset - range->first_offset;
}

static inline void shorten(struct share_range *range, int64_t length)
{
    range->end_offset = range->first_offset + min_i64(length, length_of(range));
}

static inline int window_compare_offsets(const void *left, const void *right)
{
    return (*(const int64_t *)left > *(const int64_t *)right) -
           (*(const int64_t *)left < *(const int64_t *)right);
}

static inline void window_sort_offsets(int64_t *offsets, size_t count)
{
    qsort(offsets, count, sizeof *offsets, window_compare_offsets);
}

static inline bool window_parks(const struct share_window *window)
{
    return window->rules.give_up == SHARE_GIVE_UP_PARKS;
}

/* ---- window.c ---- */

/* Changes the first records of a range, to which it shortens the range.  The rest comes next.
 * Returns false when these records leave the window. */
typedef bool (*range_change)(struct share_window *window, struct share_range *range, void *context);

void window_rewrite(struct share_window *window, struct share_span span, range_change change,
                    void *context);
/* Empties the window for a pass.  Returns the ranges, which are valid until the next pass. */
struct share_ranges window_begin_pass(struct share_window *window);
void window_append(struct share_window *window, const struct share_range *range);
int64_t window_backoff_ms(const struct share_rules *rules, int16_t delivery_count);

/* ---- window_deferral.c ---- */

void window_defer_and_recall(struct share_window *window);

/* ---- window_order.c ---- */

/* Sets is_next of all ranges.  Must follow every pass. */
void window_mark_order(struct share_window *window);

#endif

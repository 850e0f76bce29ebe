/* SPDX-License-Identifier: Apache-2.0
 *
 * understated_times.c -- keeps the ranges of understated_times.h few and of similar length.
 */
#include "broker/partition/understated_times.h"

#include "base/array.h"

/* Joins neighbours as long as the result spans at most 4 / UNDERSTATED_RANGES_MAX of all offsets.
 * Any two ranges that remain apart span more together, so about half of the room becomes free. */
static void join_neighbours(struct understated_times *times)
{
    uint64_t span = times->ranges[times->count - 1].end_offset - times->ranges[0].first_offset;
    uint64_t span_max = span / (UNDERSTATED_RANGES_MAX / 4);
    struct understated_range *last = times->ranges;
    for (size_t i = 1; i < times->count; i++) {
        const struct understated_range *next = &times->ranges[i];
        if (next->end_offset - last->first_offset > span_max) {
            *++last = *next;
            continue;
        }
        last->end_offset = next->end_offset;
        last->latest_ms = next->latest_ms > last->latest_ms ? next->latest_ms : last->latest_ms;
    }
    times->count = (size_t)(last - times->ranges) + 1;
}

static void append(struct understated_times *times, struct understated_range range)
{
    if (times->count == UNDERSTATED_RANGES_MAX) {
        join_neighbours(times);
    }
    array_reserve(times->ranges, times->capacity, times->count + 1);
    times->ranges[times->count++] = range;
}

void understated_times_add(struct understated_times *times, uint64_t offset, int64_t timestamp_ms)
{
    append(times, (struct understated_range){offset, offset + 1, timestamp_ms});
}

const struct understated_range *understated_times_find(const struct understated_times *times,
                                                       uint64_t from_offset, int64_t timestamp_ms)
{
    for (size_t i = 0; i < times->count; i++) {
        const struct understated_range *range = &times->ranges[i];
        if (range->end_offset > from_offset && range->latest_ms >= timestamp_ms) {
            return range;
        }
    }
    return NULL;
}

int64_t understated_times_latest_ms(const struct understated_times *times)
{
    int64_t latest_ms = INT64_MIN;
    for (size_t i = 0; i < times->count; i++) {
        latest_ms = times->ranges[i].latest_ms > latest_ms ? times->ranges[i].latest_ms : latest_ms;
    }
    return latest_ms;
}

void understated_times_free(struct understated_times *times)
{
    memory_free(times->ranges);
    *times = (struct understated_times){0};
}

void understated_times_encode(const struct understated_times *times, struct wire_writer *writer)
{
    wire_write_uint32(writer, (uint32_t)times->count);
    for (size_t i = 0; i < times->count; i++) {
        wire_write_int64(writer, (int64_t)times->ranges[i].first_offset);
        wire_write_int64(writer, (int64_t)times->ranges[i].end_offset);
        wire_write_int64(writer, times->ranges[i].latest_ms);
    }
}

void understated_times_decode(struct understated_times *times, struct wire_cursor *cursor)
{
    int64_t previous_end = 0;
    for (uint32_t left = wire_read_uint32(cursor); left > 0 && cursor->error == NULL; left--) {
        int64_t first_offset = wire_read_int64(cursor);
        int64_t end_offset = wire_read_int64(cursor);
        int64_t latest_ms = wire_read_int64(cursor);
        if (first_offset < previous_end || end_offset <= first_offset) {
            wire_fail(cursor, "ranges of offsets that do not ascend");
            return;
        }
        append(times,
               (struct understated_range){(uint64_t)first_offset, (uint64_t)end_offset, latest_ms});
        previous_end = end_offset;
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * window_codec.c -- see window_codec.h.  All numbers are varlongs, but for the member's eight
 * bytes.
 *
 *     window      outcomes, ranges, distance to the end, 0, lists
 *     range       distance from the range before, length, kind, with a lock its member
 *     list        kind, records of its checkpoint that have left, offsets since the checkpoint
 *     checkpoint  the offsets of the first lists
 *     offsets     count, the difference of each from the one before
 *     kind        delivery count * 4 + enum stored_kind
 */
#include "share/window_codec.h"

#include "base/hash.h"
#include "share/window_pass.h"

enum stored_kind { KIND_AVAILABLE, KIND_ACQUIRED, KIND_EXHAUSTED, KIND_REJECTED, KINDS };

/* Fewer new records are not worth a checkpoint. */
#define CHECKPOINT_RECORDS_MIN 16

/* ---- Writing ---- */

static int64_t kind_of_list(struct share_deferred_kind kind)
{
    return kind.delivery_count * KINDS + (!kind.is_archiving ? KIND_AVAILABLE
                                          : kind.is_rejected ? KIND_REJECTED
                                                             : KIND_EXHAUSTED);
}

static int64_t kind_of(const struct share_range *range)
{
    if (range->state == SHARE_ACQUIRED) {
        return range->delivery_count * KINDS + KIND_ACQUIRED;
    }
    return kind_of_list((struct share_deferred_kind){
        range->delivery_count, range->state == SHARE_ARCHIVING, range->is_rejected});
}

/* Returns the place behind the neighbouring ranges that are stored as one. */
static uint32_t end_of_run(const struct share_ranges *ranges, uint32_t place)
{
    const struct share_range *at = ranges->at;
    do {
        place++;
    } while (place < ranges->count && at[place - 1].end_offset == at[place].first_offset &&
             at[place - 1].member == at[place].member &&
             kind_of(&at[place - 1]) == kind_of(&at[place]));
    return place;
}

static void write_ranges(const struct share_window *window, struct wire_writer *writer)
{
    const struct share_ranges *ranges = &window->ranges;
    int64_t offset = share_window_start_offset(window);
    for (uint32_t i = 0; i < ranges->count;) {
        const struct share_range *first = &ranges->at[i];
        i = end_of_run(ranges, i);
        wire_write_varlong(writer, first->first_offset - offset);
        offset = ranges->at[i - 1].end_offset;
        wire_write_varlong(writer, offset - first->first_offset);
        wire_write_varlong(writer, kind_of(first));
        if (first->state == SHARE_ACQUIRED) {
            wire_write_int64(writer, (int64_t)first->member);
        }
    }
    wire_write_varlong(writer, window->end_offset - offset);
    wire_write_varlong(writer, 0);
}

static void write_offsets(const struct share_failures *records, uint32_t omitted,
                          struct wire_writer *writer)
{
    int64_t offset = 0;
    wire_write_varlong(writer, records->end - records->first - omitted);
    for (uint32_t i = records->first + omitted; i < records->end; i++) {
        wire_write_varlong(writer, records->at[i].offset - offset);
        offset = records->at[i].offset;
    }
}

void window_encode(const struct share_window *window, bool is_whole, struct wire_writer *writer)
{
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        wire_write_varlong(writer, window->outcomes.of[i]);
    }
    write_ranges(window, writer);
    for (uint32_t i = 0; i < window->deferred.list_count; i++) {
        const struct share_deferred_list *list = &window->deferred.lists[i];
        wire_write_varlong(writer, kind_of_list(list->kind));
        wire_write_varlong(writer, is_whole ? 0 : list->checkpoint_taken);
        write_offsets(&list->records, is_whole ? 0 : list->checkpoint_left, writer);
    }
}

int64_t window_checkpoint_id(struct wire_bytes checkpoint)
{
    if (checkpoint.length <= 0) {
        return 0;
    }
    return (int64_t)(hash_with_secret((struct hash_secret){0}, checkpoint.data,
                                      (size_t)checkpoint.length) |
                     1);
}

/* A checkpoint is due when the states since the last one have cost as much as it does.  The mean
 * size of a write then grows with the square root of the number of deferred records. */
struct buf *window_take_checkpoint(struct share_deferred *deferred)
{
    if (deferred->count == 0) {
        share_deferred_clear(deferred);
    }
    int64_t recent = deferred->count;
    for (uint32_t i = 0; i < deferred->list_count; i++) {
        recent -= deferred->lists[i].checkpoint_left;
    }
    deferred->written_count += recent;
    if (recent < CHECKPOINT_RECORDS_MIN || deferred->written_count < deferred->count) {
        return NULL;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 2 * (size_t)deferred->count);
    for (uint32_t i = 0; i < deferred->list_count; i++) {
        struct share_deferred_list *list = &deferred->lists[i];
        write_offsets(&list->records, 0, &writer);
        list->checkpoint_taken = 0;
        list->checkpoint_left = share_deferred_length(list);
    }
    struct buf *checkpoint = wire_writer_take(&writer);
    deferred->written_count = 0;
    deferred->checkpoint_id = window_checkpoint_id(
        (struct wire_bytes){checkpoint->data, (int32_t)checkpoint->length_bytes});
    return checkpoint;
}

/* ---- Reading ---- */

/* Returns min after an error. */
static int64_t read_between(struct wire_cursor *cursor, int64_t min, int64_t max)
{
    int64_t number = wire_read_varlong(cursor);
    if (number < min || number > max) {
        wire_fail(cursor, "a number is out of range");
    }
    return cursor->error == NULL ? number : min;
}

static void read_kind(struct wire_cursor *cursor, struct share_range *range)
{
    int64_t kind = read_between(cursor, 0, (int64_t)INT16_MAX * KINDS + KINDS - 1);
    range->delivery_count = (int16_t)(kind / KINDS);
    range->state = kind % KINDS == KIND_AVAILABLE  ? SHARE_AVAILABLE
                   : kind % KINDS == KIND_ACQUIRED ? SHARE_ACQUIRED
                                                   : SHARE_ARCHIVING;
    range->is_rejected = kind % KINDS == KIND_REJECTED;
    if (range->state == SHARE_ACQUIRED) {
        range->member = (uint64_t)wire_read_int64(cursor);
        if (range->member == 0 || range->delivery_count == 0) {
            wire_fail(cursor, "a lock has no delivery");
        }
    }
}

static void read_ranges(struct share_window *window, struct wire_cursor *cursor)
{
    int64_t length = 0;
    do {
        int64_t offset =
            window->end_offset + read_between(cursor, 0, INT64_MAX - window->end_offset);
        length = read_between(
            cursor, 0,
            min_i64(INT64_MAX - offset, SHARE_UNFINISHED_MAX - window->counts.unfinished));
        struct share_range range = {.first_offset = offset, .end_offset = offset + length};
        if (length > 0) {
            read_kind(cursor, &range);
        }
        share_window_restore(window, range);
    } while (length > 0);
}

static void read_offsets(struct share_window *window, struct share_deferred_list *list,
                         int64_t omitted, struct wire_cursor *cursor)
{
    int64_t count =
        read_between(cursor, omitted, omitted + SHARE_DEFERRED_MAX - window->deferred.count);
    int64_t offset = 0;
    for (int64_t i = 0; i < count && cursor->error == NULL; i++) {
        offset += read_between(cursor, -offset, window->end_offset - 1 - offset);
        if (i >= omitted) {
            share_deferred_add(&window->deferred, list,
                               (struct share_failure){offset, window->now_ms});
        }
    }
}

bool window_decode(struct share_window *window, struct wire_bytes bytes,
                   struct wire_bytes checkpoint)
{
    struct wire_cursor cursor;
    struct wire_cursor earlier;
    wire_cursor_init(&cursor, bytes.data, (size_t)bytes.length, NULL);
    wire_cursor_init(&earlier, checkpoint.length > 0 ? checkpoint.data : bytes.data,
                     checkpoint.length > 0 ? (size_t)checkpoint.length : 0, NULL);
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        window->outcomes.of[i] = read_between(&cursor, 0, INT64_MAX);
    }
    read_ranges(window, &cursor);
    while (cursor.error == NULL && wire_remaining(&cursor) > 0) {
        struct share_range range = {0};
        read_kind(&cursor, &range);
        const struct share_deferred_kind kind = {range.delivery_count,
                                                 range.state == SHARE_ARCHIVING, range.is_rejected};
        struct share_deferred_list *list = share_deferred_list(&window->deferred, kind);
        int64_t taken = read_between(&cursor, 0, SHARE_DEFERRED_MAX);
        if (list == NULL || range.state == SHARE_ACQUIRED) {
            return false;
        }
        if (wire_remaining(&earlier) > 0) {
            read_offsets(window, list, taken, &earlier);
        }
        read_offsets(window, list, 0, &cursor);
    }
    return wire_expect_end(&cursor) && wire_expect_end(&earlier) &&
           share_window_lag(window, 0) <= window->end_offset;
}

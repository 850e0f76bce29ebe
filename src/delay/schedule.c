/* SPDX-License-Identifier: Apache-2.0
 *
 * schedule.c -- see schedule.h.
 *
 * Invariant: a record between oldest_offset and scanned_offset is covered by a finished step, or is
 * in the round, or is in the heap.
 *
 * The steps cannot overflow.  While no room is left for another, the scan pauses.  New steps then
 * have the end offset of the last one, and so replace it.
 */
#include "delay/schedule.h"

#include "base/array.h"

#include <string.h>

#define SIZE_UNIT_BYTES 32
#define SIZE_UNITS_MAX ((1u << (64 - DELAY_DUE_BITS)) - 1)
/* The search for the oldest offset waits until this fraction of the heap has left. */
#define SEARCH_FRACTION 16

/* ---- The heap ---- */

static bool is_before(struct delay_entry a, struct delay_entry b)
{
    return a.due_ms != b.due_ms ? a.due_ms < b.due_ms : a.offset < b.offset;
}

static void push(struct delay_entries *entries, struct delay_entry entry)
{
    array_reserve(entries->at, entries->capacity, entries->count + 1);
    entries->at[entries->count++] = entry;
}

static void heap_add(struct delay_entries *heap, struct delay_entry entry)
{
    size_t place = heap->count;
    push(heap, entry);
    for (; place > 0 && is_before(entry, heap->at[(place - 1) / 2]); place = (place - 1) / 2) {
        heap->at[place] = heap->at[(place - 1) / 2];
    }
    heap->at[place] = entry;
}

static void heap_drop_first(struct delay_entries *heap)
{
    struct delay_entry last = heap->at[--heap->count];
    size_t place = 0;
    for (size_t child = 1; child < heap->count; place = child, child = 2 * child + 1) {
        child += child + 1 < heap->count && is_before(heap->at[child + 1], heap->at[child]);
        if (!is_before(heap->at[child], last)) {
            break;
        }
        heap->at[place] = heap->at[child];
    }
    heap->at[place] = last;
}

static void shrink(struct delay_entries *entries)
{
    if (entries->count == 0) {
        memory_free(entries->at);
        *entries = (struct delay_entries){0};
    } else if (entries->count < entries->capacity / 4) {
        entries->capacity = 2 * entries->count;
        entries->at = memory_reallocate(entries->at, entries->capacity * sizeof *entries->at);
    }
}

static void add_to_round(struct delay_schedule *schedule, struct delay_entry entry)
{
    if (schedule->round.count == 0 || (int64_t)entry.due_ms < schedule->round_due_ms) {
        schedule->round_due_ms = (int64_t)entry.due_ms;
    }
    push(&schedule->round, entry);
}

/* ---- Steps ---- */

static bool includes(const struct delay_step *step, const struct delay_step *other)
{
    return step->end_offset >= other->end_offset &&
           (step->due_ms != other->due_ms ? step->due_ms > other->due_ms
                                          : step->offset >= other->offset);
}

static void add_step(struct delay_progress *progress, struct delay_step step)
{
    while (progress->step_count > 0 &&
           includes(&step, &progress->steps[progress->step_count - 1])) {
        progress->step_count--;
    }
    if (step.end_offset > progress->oldest_offset &&
        (progress->step_count == 0 ||
         !includes(&progress->steps[progress->step_count - 1], &step))) {
        ensure(progress->step_count < DELAY_STEPS_MAX);
        progress->steps[progress->step_count++] = step;
    }
}

static void raise_oldest(struct delay_progress *progress, int64_t offset)
{
    progress->oldest_offset = offset;
    while (progress->step_count > 0 && progress->steps[0].end_offset <= offset) {
        progress->step_count--;
        memmove(progress->steps, progress->steps + 1,
                progress->step_count * sizeof progress->steps[0]);
    }
}

static void find_oldest(struct delay_schedule *schedule)
{
    const struct delay_entries *heap = &schedule->heap;
    if (schedule->taken_count * SEARCH_FRACTION < heap->count) {
        return;
    }
    int64_t oldest = schedule->scanned_offset;
    for (size_t i = 0; i < heap->count; i++) {
        oldest = heap->at[i].offset < oldest ? heap->at[i].offset : oldest;
    }
    raise_oldest(&schedule->progress, oldest);
    schedule->taken_count = 0;
}

/* Returns the offset up to which the log had been scanned at the newest step. */
static int64_t newest_end(const struct delay_progress *progress)
{
    if (progress->is_open) {
        return progress->round.end_offset;
    }
    return progress->step_count > 0 ? progress->steps[progress->step_count - 1].end_offset : 0;
}

/* ---- The scan ---- */

void delay_schedule_init(struct delay_schedule *schedule, const struct delay_progress *progress)
{
    *schedule =
        (struct delay_schedule){.progress = *progress, .scanned_offset = progress->oldest_offset};
}

void delay_schedule_free(struct delay_schedule *schedule)
{
    memory_free(schedule->heap.at);
    memory_free(schedule->round.at);
}

bool delay_schedule_is_loaded(const struct delay_schedule *schedule)
{
    return schedule->scanned_offset >= newest_end(&schedule->progress);
}

int64_t delay_schedule_scan_end(const struct delay_schedule *schedule, int64_t stable_offset)
{
    const struct delay_progress *progress = &schedule->progress;
    bool is_full = progress->step_count + progress->is_open >= DELAY_STEPS_MAX;
    return is_full && newest_end(progress) < stable_offset ? newest_end(progress) : stable_offset;
}

void delay_schedule_add(struct delay_schedule *schedule, int64_t offset, int64_t due_ms,
                        size_t size_bytes)
{
    require(offset >= schedule->scanned_offset && due_ms >= 0 && due_ms <= DELAY_DUE_MS_MAX);
    const struct delay_progress *progress = &schedule->progress;
    schedule->scanned_offset = offset + 1;
    for (uint32_t i = 0; i < progress->step_count; i++) {
        if (delay_step_covers(&progress->steps[i], due_ms, offset)) {
            return;
        }
    }
    size_t units = size_bytes / SIZE_UNIT_BYTES + 1;
    const struct delay_entry entry = {.due_ms = (uint64_t)due_ms & DELAY_DUE_MS_MAX,
                                      .size = (units < SIZE_UNITS_MAX ? units : SIZE_UNITS_MAX) &
                                              SIZE_UNITS_MAX,
                                      .offset = offset};
    if (progress->is_open && delay_step_covers(&progress->round, due_ms, offset)) {
        add_to_round(schedule, entry);
    } else {
        heap_add(&schedule->heap, entry);
    }
}

void delay_schedule_scanned(struct delay_schedule *schedule, int64_t offset)
{
    require(offset >= schedule->scanned_offset);
    schedule->scanned_offset = offset;
}

void delay_schedule_forget(struct delay_schedule *schedule, int64_t start_offset)
{
    if (start_offset <= schedule->progress.oldest_offset) {
        return;
    }
    raise_oldest(&schedule->progress, start_offset);
    if (schedule->scanned_offset < start_offset) {
        schedule->scanned_offset = start_offset;
    }
    struct delay_entries *heap = &schedule->heap;
    size_t count = heap->count;
    heap->count = 0;
    for (size_t i = 0; i < count; i++) { /* the new heap grows in the space of the old */
        if (heap->at[i].offset >= start_offset) {
            heap_add(heap, heap->at[i]);
        }
    }
    shrink(heap);
}

/* ---- Rounds ---- */

int64_t delay_schedule_next_ms(const struct delay_schedule *schedule)
{
    return schedule->heap.count > 0 ? (int64_t)schedule->heap.at[0].due_ms : INT64_MAX;
}

bool delay_schedule_begin_round(struct delay_schedule *schedule, int64_t now_ms, size_t bytes_max)
{
    struct delay_progress *progress = &schedule->progress;
    require(!progress->is_open && delay_schedule_is_loaded(schedule));
    find_oldest(schedule);
    struct delay_step step = {now_ms, INT64_MAX, schedule->scanned_offset};
    size_t bytes = 0;
    while (delay_schedule_next_ms(schedule) <= now_ms) {
        struct delay_entry entry = schedule->heap.at[0];
        bytes += (size_t)entry.size * SIZE_UNIT_BYTES;
        if (bytes > bytes_max && schedule->round.count > 0) {
            step.due_ms = (int64_t)entry.due_ms;
            step.offset = entry.offset - 1;
            break;
        }
        add_to_round(schedule, entry);
        heap_drop_first(&schedule->heap);
    }
    schedule->taken_count += schedule->round.count;
    progress->is_open = schedule->round.count > 0;
    progress->round = step;
    if (!progress->is_open && progress->step_count == DELAY_STEPS_MAX) {
        add_step(progress, step); /* true without a round, and makes room */
    }
    return progress->is_open;
}

void delay_schedule_end_round(struct delay_schedule *schedule)
{
    require(schedule->progress.is_open && delay_schedule_is_loaded(schedule));
    schedule->progress.is_open = false;
    add_step(&schedule->progress, schedule->progress.round);
    schedule->round.count = 0;
    shrink(&schedule->round);
    shrink(&schedule->heap);
}

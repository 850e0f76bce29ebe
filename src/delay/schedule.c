/* SPDX-License-Identifier: Apache-2.0
 *
 * schedule.c -- see schedule.h.
 *
 * Invariant: a record between oldest_offset and scanned_offset is covered by a finished step of its
 * partition, or is in the round, or is held, or is in the heap.  The steps of a partition are those
 * of its straggler, or else those of the progress.
 *
 * The steps cannot overflow.  While no room is left for another, the scan pauses.  New steps then
 * have the end offset of the last one, and so replace it.  A straggler that catches up gains the
 * same steps as the progress, and at most one more.  It is left behind only with room for these.
 */
#include "delay/schedule.h"

#include "base/array.h"

#include <string.h>

#define SIZE_UNIT_BYTES 32
#define SIZE_UNITS_MAX ((1u << (64 - DELAY_DUE_BITS)) - 1)
/* The search for the oldest offset waits until this fraction of the heap has left. */
#define SEARCH_FRACTION 16

#define STEPS_TO_CATCH_UP (DELAY_STEPS_MAX + 2) /* with the round in which a straggler is stuck */

/* The due records for a stuck straggler. */
struct held {
    struct delay_entries entries;
    int64_t due_ms; /* the earliest among these */
};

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

static bool steps_cover(const struct delay_steps *steps, int64_t due_ms, int64_t offset)
{
    for (uint32_t i = 0; i < steps->count; i++) {
        if (delay_step_covers(&steps->at[i], due_ms, offset)) {
            return true;
        }
    }
    return false;
}

static bool steps_include(const struct delay_steps *steps, const struct delay_steps *others)
{
    uint32_t included = 0;
    for (uint32_t i = 0; i < steps->count; i++) { /* both ascend by their end offsets */
        while (included < others->count && includes(&steps->at[i], &others->at[included])) {
            included++;
        }
    }
    return included == others->count;
}

static void steps_add(struct delay_steps *steps, struct delay_step step, int64_t oldest_offset)
{
    while (steps->count > 0 && includes(&step, &steps->at[steps->count - 1])) {
        steps->count--;
    }
    if (step.end_offset > oldest_offset &&
        (steps->count == 0 || !includes(&steps->at[steps->count - 1], &step))) {
        ensure(steps->count < DELAY_STRAGGLER_STEPS_MAX);
        steps->at[steps->count++] = step;
    }
}

static void steps_drop_below(struct delay_steps *steps, int64_t offset)
{
    while (steps->count > 0 && steps->at[0].end_offset <= offset) {
        steps->count--;
        memmove(steps->at, steps->at + 1, steps->count * sizeof steps->at[0]);
    }
}

/* Adds the step for all partitions that are not stuck, and drops the stragglers that have caught
 * up with it. */
static void add_step(struct delay_progress *progress, struct delay_step step)
{
    uint32_t kept = 0;
    steps_add(&progress->steps, step, progress->oldest_offset);
    ensure(progress->steps.count <= DELAY_STEPS_MAX);
    for (uint32_t i = 0; i < progress->straggler_count; i++) {
        struct delay_straggler *straggler = &progress->stragglers[i];
        if (!straggler->is_stuck) {
            steps_add(&straggler->steps, step, progress->oldest_offset);
        }
        if (straggler->is_stuck || !steps_include(&straggler->steps, &progress->steps)) {
            progress->stragglers[kept++] = *straggler;
        }
    }
    progress->straggler_count = kept;
}

static void raise_oldest(struct delay_progress *progress, int64_t offset)
{
    progress->oldest_offset = offset;
    steps_drop_below(&progress->steps, offset);
    for (uint32_t i = 0; i < progress->straggler_count; i++) {
        steps_drop_below(&progress->stragglers[i].steps, offset);
    }
}

static int64_t lowest_offset(const struct delay_entries *entries, int64_t lowest)
{
    for (size_t i = 0; i < entries->count; i++) {
        lowest = entries->at[i].offset < lowest ? entries->at[i].offset : lowest;
    }
    return lowest;
}

static void find_oldest(struct delay_schedule *schedule)
{
    if (schedule->taken_count * SEARCH_FRACTION < delay_schedule_count(schedule)) {
        return;
    }
    int64_t oldest = lowest_offset(&schedule->heap, schedule->scanned_offset);
    size_t position = 0;
    for (const struct held *held; (held = map_next(&schedule->held, &position)) != NULL;) {
        oldest = lowest_offset(&held->entries, oldest);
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
    return progress->steps.count > 0 ? progress->steps.at[progress->steps.count - 1].end_offset : 0;
}

/* ---- Stragglers ---- */

static void begin_holding(struct delay_schedule *schedule, int32_t partition)
{
    struct held *held = memory_allocate(sizeof *held);
    *held = (struct held){.due_ms = INT64_MAX};
    map_put(&schedule->held, (uint64_t)partition, held);
}

static void held_add(struct held *held, struct delay_entry entry)
{
    held->due_ms = (int64_t)entry.due_ms < held->due_ms ? (int64_t)entry.due_ms : held->due_ms;
    push(&held->entries, entry);
}

static void held_free(struct held *held)
{
    memory_free(held->entries.at);
    memory_free(held);
}

/* The new straggler has what all partitions had before the open round. */
static struct delay_straggler *add_straggler(struct delay_progress *progress, int32_t partition)
{
    uint32_t place = progress->straggler_count++;
    progress->straggler_partition_count = progress->route.partition_count;
    progress->stragglers = memory_reallocate(
        progress->stragglers, progress->straggler_count * sizeof *progress->stragglers);
    for (; place > 0 && progress->stragglers[place - 1].partition > partition; place--) {
        progress->stragglers[place] = progress->stragglers[place - 1];
    }
    progress->stragglers[place] =
        (struct delay_straggler){.partition = partition, .steps = progress->steps};
    return &progress->stragglers[place];
}

bool delay_schedule_leave_behind(struct delay_schedule *schedule, int32_t partition)
{
    struct delay_progress *progress = &schedule->progress;
    require(progress->is_open && !delay_partition_is_stuck(progress, partition));
    /* With two partition counts, one record could belong to two stragglers. */
    if (progress->straggler_count > 0 &&
        progress->straggler_partition_count != progress->route.partition_count) {
        return false;
    }
    struct delay_straggler *straggler = delay_straggler_find(progress, partition);
    if (straggler != NULL ? straggler->steps.count + STEPS_TO_CATCH_UP > DELAY_STRAGGLER_STEPS_MAX
                          : progress->straggler_count == DELAY_STRAGGLERS_MAX) {
        return false;
    }
    straggler = straggler != NULL ? straggler : add_straggler(progress, partition);
    straggler->is_stuck = true;
    straggler->round = progress->round;
    straggler->producer_id = progress->route.producer_id;
    straggler->producer_epoch = progress->route.producer_epoch;
    begin_holding(schedule, partition);
    return true;
}

void delay_schedule_hold(struct delay_schedule *schedule, int32_t partition,
                         struct delay_entry entry)
{
    struct held *held = map_get(&schedule->held, (uint64_t)partition);
    require(held != NULL);
    if (entry.offset >= schedule->progress.oldest_offset) { /* or DeleteRecords has taken it */
        held_add(held, entry);
        schedule->held_count++;
    }
}

static bool is_in_batch(const struct delay_straggler *straggler, struct delay_entry entry)
{
    return delay_step_covers(&straggler->round, (int64_t)entry.due_ms, entry.offset);
}

struct delay_entries delay_schedule_stuck_batch(const struct delay_schedule *schedule,
                                                int32_t partition)
{
    const struct delay_straggler *straggler = delay_straggler_find(&schedule->progress, partition);
    const struct held *held = map_get(&schedule->held, (uint64_t)partition);
    require(held != NULL && !schedule->progress.is_open && delay_schedule_is_loaded(schedule));
    struct delay_entries batch = {0};
    for (size_t i = 0; i < held->entries.count; i++) {
        if (is_in_batch(straggler, held->entries.at[i])) {
            push(&batch, held->entries.at[i]);
        }
    }
    return batch;
}

size_t delay_schedule_release(struct delay_schedule *schedule, int32_t partition, bool has_batch)
{
    struct delay_straggler *straggler = delay_straggler_find(&schedule->progress, partition);
    struct held *held = map_take(&schedule->held, (uint64_t)partition);
    require(held != NULL && !schedule->progress.is_open && delay_schedule_is_loaded(schedule));
    size_t arrived = 0;
    for (size_t i = 0; i < held->entries.count; i++) {
        if (has_batch && is_in_batch(straggler, held->entries.at[i])) {
            arrived++;
        } else {
            heap_add(&schedule->heap, held->entries.at[i]);
        }
    }
    if (has_batch) {
        steps_add(&straggler->steps, straggler->round, schedule->progress.oldest_offset);
    }
    straggler->is_stuck = false;
    schedule->held_count -= held->entries.count;
    schedule->taken_count += arrived;
    held_free(held);
    return arrived;
}

static void forget_held(struct delay_schedule *schedule, struct held *held, int64_t start_offset)
{
    size_t count = held->entries.count;
    held->entries.count = 0;
    held->due_ms = INT64_MAX;
    for (size_t i = 0; i < count; i++) {
        if (held->entries.at[i].offset >= start_offset) {
            held_add(held, held->entries.at[i]);
        }
    }
    schedule->held_count -= count - held->entries.count;
    shrink(&held->entries);
}

/* ---- The scan ---- */

void delay_schedule_init(struct delay_schedule *schedule, const struct delay_progress *progress)
{
    *schedule = (struct delay_schedule){.progress = delay_progress_copy(progress),
                                        .scanned_offset = progress->oldest_offset};
    map_init(&schedule->held);
    for (uint32_t i = 0; i < progress->straggler_count; i++) {
        if (progress->stragglers[i].is_stuck) {
            begin_holding(schedule, progress->stragglers[i].partition);
        }
    }
}

void delay_schedule_free(struct delay_schedule *schedule)
{
    size_t position = 0;
    for (struct held *held; (held = map_next(&schedule->held, &position)) != NULL;) {
        held_free(held);
    }
    map_free(&schedule->held);
    delay_progress_free(&schedule->progress);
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
    bool is_full = progress->steps.count + progress->is_open >= DELAY_STEPS_MAX;
    return is_full && newest_end(progress) < stable_offset ? newest_end(progress) : stable_offset;
}

void delay_schedule_add(struct delay_schedule *schedule, int64_t offset, int64_t due_ms,
                        size_t size_bytes, int32_t partition)
{
    require(offset >= schedule->scanned_offset && due_ms >= 0 && due_ms <= DELAY_DUE_MS_MAX);
    const struct delay_progress *progress = &schedule->progress;
    schedule->scanned_offset = offset + 1;
    const struct delay_straggler *straggler = delay_straggler_find(progress, partition);
    if (steps_cover(straggler != NULL ? &straggler->steps : &progress->steps, due_ms, offset)) {
        return;
    }
    size_t units = size_bytes / SIZE_UNIT_BYTES + 1;
    const struct delay_entry entry = {.due_ms = (uint64_t)due_ms & DELAY_DUE_MS_MAX,
                                      .size = (units < SIZE_UNITS_MAX ? units : SIZE_UNITS_MAX) &
                                              SIZE_UNITS_MAX,
                                      .offset = offset};
    if (straggler != NULL && straggler->is_stuck && steps_cover(&progress->steps, due_ms, offset)) {
        delay_schedule_hold(schedule, partition, entry);
    } else if (progress->is_open && delay_step_covers(&progress->round, due_ms, offset)) {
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
    size_t position = 0;
    for (struct held *held; (held = map_next(&schedule->held, &position)) != NULL;) {
        forget_held(schedule, held, start_offset);
    }
}

/* ---- Rounds ---- */

size_t delay_schedule_count(const struct delay_schedule *schedule)
{
    return schedule->heap.count + schedule->round.count + schedule->held_count;
}

int64_t delay_schedule_earliest_ms(const struct delay_schedule *schedule)
{
    int64_t due_ms = delay_schedule_next_ms(schedule);
    if (schedule->round.count > 0 && schedule->round_due_ms < due_ms) {
        due_ms = schedule->round_due_ms;
    }
    size_t position = 0;
    for (const struct held *held; (held = map_next(&schedule->held, &position)) != NULL;) {
        due_ms = held->due_ms < due_ms ? held->due_ms : due_ms;
    }
    return due_ms;
}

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
    bool has_released = progress->straggler_count > schedule->held.count;
    if (!progress->is_open && (progress->steps.count == DELAY_STEPS_MAX || has_released)) {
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

void delay_schedule_cancel_round(struct delay_schedule *schedule)
{
    require(schedule->progress.is_open && delay_schedule_is_loaded(schedule));
    schedule->progress.is_open = false;
    for (size_t i = 0; i < schedule->round.count; i++) {
        if (schedule->round.at[i].offset >= schedule->progress.oldest_offset) {
            heap_add(&schedule->heap, schedule->round.at[i]);
        }
    }
    schedule->round.count = 0;
    shrink(&schedule->round);
}

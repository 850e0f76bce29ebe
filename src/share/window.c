/* SPDX-License-Identifier: Apache-2.0
 *
 * window.c -- see window.h.
 *
 * Every change is one pass that copies the ranges into the spare array.  The pass splits and joins
 * them, so its time grows with the ranges and the acknowledgements, never with their product.
 */
#include "share/window.h"

#include "base/array.h"

static const struct share_span everything = {0, INT64_MAX};

static int64_t lower(int64_t left, int64_t right)
{
    return left < right ? left : right;
}

static int64_t length_of(const struct share_range *range)
{
    return range->end_offset - range->first_offset;
}

static void shorten(struct share_range *range, int64_t length)
{
    range->end_offset = range->first_offset + lower(length, length_of(range));
}

/* ---- The pass ---- */

static bool continues(const struct share_range *last, const struct share_range *next)
{
    return last->end_offset == next->first_offset && last->state == next->state &&
           last->delivery_count == next->delivery_count && last->owner == next->owner &&
           last->due_ms == next->due_ms && last->version == next->version &&
           last->is_rejected == next->is_rejected;
}

static void append(struct share_window *window, struct share_range range)
{
    struct share_ranges *ranges = &window->ranges;
    int64_t length = length_of(&range);
    if (length <= 0) {
        return;
    }
    range.version = range.version > window->saved_version ? range.version : 0;
    if (range.state == SHARE_AVAILABLE && range.due_ms <= window->now_ms) {
        range.due_ms = 0;
    }
    window->due_ms = range.due_ms != 0 ? lower(window->due_ms, range.due_ms) : window->due_ms;
    window->counts.unfinished += length;
    window->counts.acquired += range.state == SHARE_ACQUIRED ? length : 0;
    window->counts.archiving += range.state == SHARE_ARCHIVING ? length : 0;
    window->counts.retrying +=
        range.state == SHARE_AVAILABLE && range.delivery_count > 0 ? length : 0;
    if (ranges->count > 0 && continues(&ranges->at[ranges->count - 1], &range)) {
        ranges->at[ranges->count - 1].end_offset = range.end_offset;
        return;
    }
    array_reserve(ranges->at, ranges->capacity, ranges->count + 1);
    ranges->at[ranges->count++] = range;
}

static void clear(struct share_window *window)
{
    window->ranges.count = 0;
    window->counts = (struct share_counts){0};
    window->due_ms = INT64_MAX;
}

/* Changes the first records of a range, to which it shortens the range.  The rest comes next.
 * Returns false when these records are finished. */
typedef bool (*range_change)(struct share_window *window, struct share_range *range, void *context);

static void rewrite(struct share_window *window, struct share_span span, range_change change,
                    void *context)
{
    struct share_ranges before = window->ranges;
    window->ranges = window->spare;
    window->spare = before;
    clear(window);
    for (uint32_t i = 0; i < before.count; i++) {
        for (struct share_range rest = before.at[i]; length_of(&rest) > 0;) {
            struct share_range piece = rest;
            bool is_kept = true;
            if (piece.first_offset < span.first_offset) {
                piece.end_offset = lower(piece.end_offset, span.first_offset);
            } else if (piece.first_offset < span.end_offset) {
                piece.end_offset = lower(piece.end_offset, span.end_offset);
                is_kept = change(window, &piece, context);
            }
            ensure(length_of(&piece) > 0);
            rest.first_offset = piece.end_offset;
            if (is_kept) {
                append(window, piece);
            } else {
                window->version++;
            }
        }
    }
}

/* ---- Failed attempts ---- */

static int64_t backoff_end_ms(const struct share_window *window, int16_t delivery_count)
{
    const struct share_rules *rules = &window->rules;
    if (delivery_count == 0) {
        return 0;
    }
    int64_t doubled_ms = (int64_t)rules->backoff_ms << lower(delivery_count - 1, 31);
    int32_t max_ms =
        rules->backoff_max_ms > rules->backoff_ms ? rules->backoff_max_ms : rules->backoff_ms;
    return window->now_ms + lower(doubled_ms, max_ms);
}

static bool fail(struct share_window *window, struct share_range *range, bool is_rejected)
{
    bool is_dead = is_rejected || range->delivery_count >= window->rules.delivery_count_limit;
    if (is_dead && !window->rules.has_dead_letters) {
        window->totals.dropped += length_of(range);
        return false;
    }
    range->state = is_dead ? SHARE_ARCHIVING : SHARE_AVAILABLE;
    range->is_rejected = is_rejected;
    range->owner = 0;
    range->due_ms = is_dead ? 0 : backoff_end_ms(window, range->delivery_count);
    range->version = ++window->version;
    return true;
}

static bool expire(struct share_window *window, struct share_range *range, void *context)
{
    (void)context;
    if (range->state != SHARE_ACQUIRED || range->due_ms > window->now_ms) {
        return true;
    }
    window->totals.timed_out += length_of(range);
    return fail(window, range, false);
}

void share_window_set_time(struct share_window *window, int64_t now_ms)
{
    window->now_ms = now_ms;
    if (now_ms >= window->due_ms) {
        rewrite(window, everything, expire, NULL);
    }
}

static bool release(struct share_window *window, struct share_range *range, void *owner)
{
    if (range->owner != *(const uint64_t *)owner) {
        return true;
    }
    window->totals.released += length_of(range);
    return fail(window, range, false);
}

void share_window_release(struct share_window *window, uint64_t owner)
{
    require(owner != 0);
    rewrite(window, everything, release, &owner);
}

/* ---- The ends ---- */

void share_window_free(struct share_window *window)
{
    memory_free(window->ranges.at);
    memory_free(window->spare.at);
}

void share_window_reset(struct share_window *window, int64_t start_offset)
{
    require(start_offset >= 0);
    clear(window);
    window->end_offset = start_offset;
    window->version++;
}

void share_window_restore(struct share_window *window, struct share_range range)
{
    require(range.first_offset >= window->end_offset && range.state != SHARE_ACQUIRED);
    range.due_ms =
        range.state == SHARE_AVAILABLE ? backoff_end_ms(window, range.delivery_count) : 0;
    append(window, range);
    window->end_offset = range.end_offset;
}

static bool forget(struct share_window *window, struct share_range *range, void *context)
{
    (void)window;
    (void)range;
    (void)context;
    return false;
}

void share_window_follow_start(struct share_window *window, int64_t log_start_offset)
{
    if (share_window_start_offset(window) >= log_start_offset) {
        return;
    }
    int64_t lag = share_window_lag(window, log_start_offset);
    rewrite(window, (struct share_span){0, log_start_offset}, forget, NULL);
    if (window->end_offset < log_start_offset) {
        share_window_reset(window, log_start_offset);
    }
    window->totals.overtaken += lag - window->counts.unfinished;
}

void share_window_truncate(struct share_window *window, int64_t end_offset)
{
    if (window->end_offset > end_offset) {
        rewrite(window, (struct share_span){end_offset, INT64_MAX}, forget, NULL);
        window->end_offset = end_offset;
        window->version++;
    }
}

int64_t share_window_start_offset(const struct share_window *window)
{
    return window->ranges.count > 0 ? window->ranges.at[0].first_offset : window->end_offset;
}

int64_t share_window_lag(const struct share_window *window, int64_t high_watermark)
{
    return window->counts.unfinished + (high_watermark - lower(high_watermark, window->end_offset));
}

/* ---- Acquiring ---- */

static bool may_acquire(const struct share_window *window, const struct share_range *range)
{
    return range->state == SHARE_AVAILABLE && range->due_ms <= window->now_ms &&
           range->version <= window->saved_version;
}

/* Returns how many records of a range go out without any others, or 0 for an ordinary range.  A
 * record that crashes its member would otherwise use up the attempts of its neighbours.  As in
 * Kafka, the second half of the attempts takes ever fewer records, and the last takes one. */
static int64_t isolated_length(const struct share_window *window, const struct share_range *range)
{
    int32_t limit = window->rules.delivery_count_limit;
    int32_t threshold = limit > 3 ? (limit + 1) / 2 : 2;
    if (range->delivery_count < threshold) {
        return 0;
    }
    int64_t length = length_of(range) >> lower(range->delivery_count - threshold + 1, 31);
    return range->delivery_count + 1 >= limit || length == 0 ? 1 : length;
}

static int64_t room_of(const struct share_window *window)
{
    return lower(window->rules.unfinished_max, SHARE_UNFINISHED_MAX) - window->counts.unfinished;
}

struct share_span share_window_offer(const struct share_window *window, int64_t visible_end,
                                     int64_t records_max, int64_t gap_max)
{
    struct share_range fresh = {.first_offset = window->end_offset, .end_offset = visible_end};
    struct share_span span = {0};
    for (uint32_t i = 0; i <= window->ranges.count && records_max > 0; i++) {
        bool is_fresh = i == window->ranges.count;
        struct share_range range = is_fresh ? fresh : window->ranges.at[i];
        if (!may_acquire(window, &range)) {
            continue;
        }
        int64_t isolated = isolated_length(window, &range);
        range.end_offset = lower(range.end_offset, visible_end);
        int64_t length = lower(length_of(&range), records_max);
        length = is_fresh ? lower(length, room_of(window)) : length;
        bool is_first = span.end_offset == 0;
        if (length <= 0 ||
            (!is_first && (isolated > 0 || range.first_offset - span.end_offset > gap_max))) {
            break;
        }
        span.first_offset = is_first ? range.first_offset : span.first_offset;
        span.end_offset = range.first_offset + (isolated > 0 ? lower(isolated, length) : length);
        records_max = isolated > 0 ? 0 : records_max - length;
    }
    return span;
}

static void note_acquired(struct share_claim *claim, const struct share_range *range)
{
    struct share_acquired *last = claim->count > 0 ? &claim->acquired[claim->count - 1] : NULL;
    if (last != NULL && last->last_offset + 1 == range->first_offset &&
        last->delivery_count == range->delivery_count) {
        last->last_offset = range->end_offset - 1;
        return;
    }
    array_reserve(claim->acquired, claim->capacity, claim->count + 1);
    claim->acquired[claim->count++] =
        (struct share_acquired){range->first_offset, range->end_offset - 1, range->delivery_count};
}

static bool is_satisfied(const struct share_claim *claim)
{
    return claim->is_closed || (claim->is_exact && claim->records_left <= 0);
}

static void lock(struct share_window *window, struct share_claim *claim, struct share_range *range)
{
    if (claim->is_exact) {
        shorten(range, claim->records_left);
    }
    window->totals.delivered += length_of(range);
    window->totals.redelivered += range->delivery_count > 0 ? length_of(range) : 0;
    claim->records_left -= length_of(range);
    range->state = SHARE_ACQUIRED;
    range->owner = claim->owner;
    range->due_ms = window->now_ms + window->rules.lock_ms;
    range->delivery_count = (int16_t)lower(range->delivery_count + 1, INT16_MAX);
    note_acquired(claim, range);
}

static bool acquire(struct share_window *window, struct share_range *range, void *context)
{
    struct share_claim *claim = context;
    if (is_satisfied(claim) || !may_acquire(window, range)) {
        return true;
    }
    int64_t isolated = isolated_length(window, range);
    claim->is_closed = isolated > 0;
    if (isolated == 0 || claim->count == 0) {
        shorten(range, isolated > 0 ? isolated : INT64_MAX);
        lock(window, claim, range);
    }
    return true;
}

void share_window_acquire(struct share_window *window, struct share_claim *claim,
                          struct share_span batches)
{
    require(claim->owner != 0);
    if (batches.first_offset < window->end_offset) {
        rewrite(window, batches, acquire, claim);
    }
    struct share_range fresh = {.first_offset = window->end_offset,
                                .end_offset = batches.end_offset};
    if (is_satisfied(claim) || batches.first_offset > window->end_offset ||
        length_of(&fresh) <= 0 || room_of(window) <= 0) {
        return;
    }
    shorten(&fresh,
            claim->is_exact ? room_of(window) : SHARE_UNFINISHED_MAX - window->counts.unfinished);
    lock(window, claim, &fresh);
    append(window, fresh);
    window->end_offset = fresh.end_offset;
}

static bool skip(struct share_window *window, struct share_range *range, void *context)
{
    (void)window;
    (void)context;
    return range->state != SHARE_AVAILABLE;
}

void share_window_skip(struct share_window *window, struct share_span batches)
{
    if (batches.first_offset < window->end_offset) {
        rewrite(window, batches, skip, NULL);
    }
    if (batches.first_offset <= window->end_offset && window->end_offset < batches.end_offset) {
        window->end_offset = batches.end_offset;
        window->version++;
    }
}

/* ---- Acknowledging ---- */

int share_acknowledgements_check(const struct share_acknowledgement *list, int32_t count)
{
    int highest = SHARE_GAP;
    for (int32_t i = 0; i < count; i++) {
        const struct share_acknowledgement *at = &list[i];
        if (at->first_offset <= (i > 0 ? at[-1].last_offset : -1) ||
            at->last_offset < at->first_offset ||
            (at->type_count != 1 && at->type_count - 1 != at->last_offset - at->first_offset)) {
            return -1;
        }
        for (int32_t j = 0; j < at->type_count; j++) {
            if (at->types[j] < SHARE_GAP || at->types[j] > SHARE_RENEW) {
                return -1;
            }
            highest = at->types[j] > highest ? at->types[j] : highest;
        }
    }
    return highest;
}

static bool holds_all(const struct share_window *window, uint64_t owner,
                      const struct share_acknowledgement *list, int32_t count)
{
    int64_t start_offset = share_window_start_offset(window);
    uint32_t place = 0;
    for (int32_t i = 0; i < count; i++) {
        int64_t offset = list[i].first_offset > start_offset ? list[i].first_offset : start_offset;
        while (offset <= list[i].last_offset) {
            while (place < window->ranges.count && window->ranges.at[place].end_offset <= offset) {
                place++;
            }
            if (place == window->ranges.count || window->ranges.at[place].first_offset > offset ||
                window->ranges.at[place].owner != owner) {
                return false;
            }
            offset = window->ranges.at[place].end_offset;
        }
    }
    return true;
}

/* Shortens the range to its first records that have the same type, and returns this type. */
static int8_t first_type(const struct share_acknowledgement *at, struct share_range *range)
{
    range->end_offset = lower(range->end_offset, at->last_offset + 1);
    if (at->type_count == 1) {
        return at->types[0];
    }
    const int8_t *types = &at->types[range->first_offset - at->first_offset];
    int64_t length = 1;
    while (length < length_of(range) && types[length] == types[0]) {
        length++;
    }
    shorten(range, length);
    return types[0];
}

/* The pass ends with the last acknowledgement, so the cursor never runs past it. */
static bool acknowledge(struct share_window *window, struct share_range *range, void *context)
{
    const struct share_acknowledgement **cursor = context;
    while ((*cursor)->last_offset < range->first_offset) {
        ++*cursor;
    }
    if (range->first_offset < (*cursor)->first_offset) {
        range->end_offset = lower(range->end_offset, (*cursor)->first_offset);
        return true;
    }
    switch (first_type(*cursor, range)) {
    case SHARE_ACCEPT:
        window->totals.accepted += length_of(range);
        return false;
    case SHARE_RELEASE:
        window->totals.released += length_of(range);
        return fail(window, range, false);
    case SHARE_REJECT:
        window->totals.rejected += length_of(range);
        return fail(window, range, true);
    case SHARE_RENEW:
        range->due_ms = window->now_ms + window->rules.lock_ms;
        return true;
    default:
        return false;
    }
}

enum wire_error share_window_acknowledge(struct share_window *window, uint64_t owner,
                                         const struct share_acknowledgement *list, int32_t count)
{
    require(owner != 0 && count > 0);
    if (list[count - 1].last_offset >= window->end_offset) {
        return WIRE_ERROR_INVALID_REQUEST;
    }
    if (!holds_all(window, owner, list, count)) {
        return WIRE_ERROR_INVALID_RECORD_STATE;
    }
    struct share_span span = {list[0].first_offset, list[count - 1].last_offset + 1};
    rewrite(window, span, acknowledge, &list);
    return WIRE_ERROR_NONE;
}

/* ---- Dead letters ---- */

bool share_range_is_dead(const struct share_window *window, const struct share_range *range)
{
    return range->state == SHARE_ARCHIVING && range->version <= window->saved_version;
}

static bool archive(struct share_window *window, struct share_range *range, void *context)
{
    (void)context;
    return !share_range_is_dead(window, range);
}

void share_window_archive(struct share_window *window, struct share_span span)
{
    rewrite(window, span, archive, NULL);
}

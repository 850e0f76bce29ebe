/* SPDX-License-Identifier: Apache-2.0
 *
 * window.c -- see window.h.
 *
 * Every change is one pass that copies the ranges into the spare array.  The pass splits and joins
 * them, so its time grows with the ranges and the acknowledgements, never with their product.
 */
#include "base/array.h"
#include "share/window_pass.h"

/* ---- The pass ---- */

static bool continues(const struct share_range *last, const struct share_range *next)
{
    return last->end_offset == next->first_offset && last->state == next->state &&
           last->delivery_count == next->delivery_count && last->owner == next->owner &&
           last->due_ms == next->due_ms && last->version == next->version &&
           last->is_rejected == next->is_rejected && last->member == next->member &&
           last->key == next->key && next->key < SHARE_KEY_HASH_MIN;
}

static void add_counts(struct share_counts *counts, const struct share_range *range)
{
    int64_t length = length_of(range);
    counts->unfinished += length;
    if (range->state == SHARE_ACQUIRED) {
        counts->acquired += length;
        counts->inherited += range->owner == 0 ? length : 0;
    } else if (range->state == SHARE_ARCHIVING) {
        counts->archiving += length;
        counts->postponed += range->due_ms != 0 ? length : 0;
    } else if (range->delivery_count > 0) {
        counts->retrying += length;
        counts->backing_off += range->due_ms != 0 ? length : 0;
    }
}

void window_append(struct share_window *window, const struct share_range *range)
{
    struct share_ranges *ranges = &window->ranges;
    if (length_of(range) <= 0) {
        return;
    }
    array_reserve(ranges->at, ranges->capacity, ranges->count + 1);
    struct share_range *next = &ranges->at[ranges->count];
    *next = *range;
    next->version = next->version > window->saved_version ? next->version : 0;
    if (next->state != SHARE_ACQUIRED && next->due_ms <= window->now_ms) {
        next->due_ms = 0;
    }
    window->due_ms = next->due_ms != 0 ? min_i64(window->due_ms, next->due_ms) : window->due_ms;
    add_counts(&window->counts, next);
    if (ranges->count > 0 && continues(next - 1, next)) {
        next[-1].end_offset = next->end_offset;
    } else {
        ranges->count++;
    }
}

struct share_ranges window_begin_pass(struct share_window *window)
{
    struct share_ranges before = window->ranges;
    window->ranges = window->spare;
    window->spare = before;
    window->ranges.count = 0;
    window->counts = (struct share_counts){0};
    window->due_ms = INT64_MAX;
    return before;
}

void window_rewrite(struct share_window *window, struct share_span span, range_change change,
                    void *context)
{
    struct share_ranges before = window_begin_pass(window);
    for (uint32_t i = 0; i < before.count; i++) {
        for (struct share_range rest = before.at[i]; length_of(&rest) > 0;) {
            struct share_range piece = rest;
            bool is_kept = true;
            if (piece.first_offset < span.first_offset) {
                piece.end_offset = min_i64(piece.end_offset, span.first_offset);
            } else if (piece.first_offset < span.end_offset) {
                piece.end_offset = min_i64(piece.end_offset, span.end_offset);
                is_kept = change(window, &piece, context);
            }
            ensure(length_of(&piece) > 0);
            rest.first_offset = piece.end_offset;
            if (is_kept) {
                window_append(window, &piece);
            }
        }
    }
    window_mark_order(window);
}

/* Returns false, for a range_change. */
static bool finish(struct share_window *window, int64_t count, enum share_outcome outcome)
{
    window->outcomes.of[outcome] += min_i64(count, INT64_MAX - window->outcomes.of[outcome]);
    window->totals.outcomes.of[outcome] += count;
    window->version++;
    return false;
}

/* ---- Failed attempts ---- */

int64_t window_backoff_ms(const struct share_rules *rules, int16_t delivery_count)
{
    if (delivery_count == 0) {
        return 0;
    }
    int64_t doubled_ms = (int64_t)rules->backoff_ms << min_i64(delivery_count - 1, 31);
    int32_t max_ms =
        rules->backoff_max_ms > rules->backoff_ms ? rules->backoff_max_ms : rules->backoff_ms;
    return min_i64(doubled_ms, max_ms);
}

static int64_t backoff_end_ms(const struct share_window *window, int16_t delivery_count)
{
    return window->now_ms + window_backoff_ms(&window->rules, delivery_count);
}

static bool is_inherited(const struct share_range *range)
{
    return range->state == SHARE_ACQUIRED && range->owner == 0;
}

/* The member may never have got the records, so the attempt does not count. */
static bool end_inherited_lock(struct share_window *window, struct share_range *range)
{
    range->state = SHARE_AVAILABLE;
    range->member = 0;
    range->due_ms = 0;
    range->delivery_count--;
    window->version++;
    return true;
}

static bool fail(struct share_window *window, struct share_range *range, bool is_rejected)
{
    bool is_dead = is_rejected || range->delivery_count >= window->rules.delivery_count_limit;
    if (is_dead && window->rules.give_up == SHARE_GIVE_UP_DROPS) {
        return finish(window, length_of(range), SHARE_DROPPED_ATTEMPTS);
    }
    range->state = is_dead ? SHARE_ARCHIVING : SHARE_AVAILABLE;
    range->is_rejected = is_rejected;
    range->member = range->owner = 0;
    range->due_ms = is_dead ? 0 : backoff_end_ms(window, range->delivery_count);
    range->version = ++window->version;
    return true;
}

static bool expire(struct share_window *window, struct share_range *range, void *context)
{
    (void)context;
    if (range->state == SHARE_AVAILABLE) { /* the back-off may have been lowered */
        range->due_ms = min_i64(range->due_ms, backoff_end_ms(window, range->delivery_count));
    }
    if (range->state != SHARE_ACQUIRED || range->due_ms > window->now_ms) {
        return true;
    }
    window->totals.timed_out += length_of(range);
    return is_inherited(range) ? end_inherited_lock(window, range) : fail(window, range, false);
}

void share_window_set_time(struct share_window *window, int64_t now_ms)
{
    window->now_ms = now_ms;
    if (now_ms >= window->due_ms || window->order.is_marked != window->rules.orders_keys ||
        window->backoff_ms != window->rules.backoff_ms ||
        window->backoff_max_ms != window->rules.backoff_max_ms) {
        window->backoff_ms = window->rules.backoff_ms;
        window->backoff_max_ms = window->rules.backoff_max_ms;
        window_rewrite(window, WINDOW_EVERYTHING, expire, NULL);
    }
    window_defer_and_recall(window);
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
    window_rewrite(window, WINDOW_EVERYTHING, release, &owner);
}

struct members {
    const uint64_t *at;
    size_t count;
};

static bool keep_member(struct share_window *window, struct share_range *range, void *context)
{
    const struct members *members = context;
    bool stays = !is_inherited(range);
    for (size_t i = 0; !stays && i < members->count; i++) {
        stays = members->at[i] == range->member;
    }
    return stays || end_inherited_lock(window, range);
}

void share_window_keep_members(struct share_window *window, const uint64_t *members, size_t count)
{
    window_rewrite(window, WINDOW_EVERYTHING, keep_member, &(struct members){members, count});
}

/* ---- The ends ---- */

void share_window_free(struct share_window *window)
{
    memory_free(window->ranges.at);
    memory_free(window->spare.at);
    share_deferred_clear(&window->deferred);
}

void share_window_reset(struct share_window *window, int64_t start_offset)
{
    require(start_offset >= 0);
    (void)window_begin_pass(window);
    share_deferred_clear(&window->deferred);
    window->order = (struct share_order){.unread_offset = -1};
    window->outcomes = (struct share_outcomes){0};
    window->end_offset = start_offset;
    window->version++;
}

void share_window_restore(struct share_window *window, struct share_range range)
{
    require(range.first_offset >= window->end_offset && range.owner == 0);
    range.due_ms = range.state == SHARE_AVAILABLE  ? backoff_end_ms(window, range.delivery_count)
                   : range.state == SHARE_ACQUIRED ? window->now_ms + window->rules.lock_ms
                                                   : 0;
    window_append(window, &range);
    window->order.is_marked = false;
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
    window_rewrite(window, (struct share_span){0, log_start_offset}, forget, NULL);
    share_deferred_keep(&window->deferred, log_start_offset, INT64_MAX);
    if (window->end_offset < log_start_offset) {
        window->end_offset = log_start_offset;
    }
    (void)finish(window, lag - share_window_lag(window, log_start_offset), SHARE_DROPPED_RETENTION);
}

void share_window_truncate(struct share_window *window, int64_t end_offset)
{
    if (window->end_offset > end_offset) {
        window_rewrite(window, (struct share_span){end_offset, INT64_MAX}, forget, NULL);
        share_deferred_keep(&window->deferred, 0, end_offset);
        window->end_offset = end_offset;
        window->version++;
    }
}

int64_t share_window_start_offset(const struct share_window *window)
{
    return min_i64(window->ranges.count > 0 ? window->ranges.at[0].first_offset
                                            : window->end_offset,
                   share_deferred_lowest_offset(&window->deferred, true));
}

int64_t share_window_lag(const struct share_window *window, int64_t high_watermark)
{
    return window->counts.unfinished + window->deferred.count +
           (high_watermark - min_i64(high_watermark, window->end_offset));
}

/* ---- Acquiring ---- */

static bool may_acquire(const struct share_window *window, const struct share_range *range,
                        uint64_t member)
{
    if (range->state != SHARE_AVAILABLE) {
        return is_inherited(range) && range->member == member;
    }
    return range->due_ms <= window->now_ms && range->version <= window->saved_version &&
           (range->is_next || !window->rules.orders_keys);
}

static int32_t failed_attempts(const struct share_range *range)
{
    return range->delivery_count - (range->state == SHARE_ACQUIRED);
}

/* Returns how many records of a range go out without any others, or 0 for an ordinary range.  A
 * record that crashes its member would otherwise use up the attempts of its neighbours.  As in
 * Kafka, the second half of the attempts takes ever fewer records, and the last takes one. */
static int64_t isolated_length(const struct share_window *window, const struct share_range *range)
{
    int32_t limit = window->rules.delivery_count_limit;
    int32_t threshold = limit > 3 ? (limit + 1) / 2 : 2;
    int32_t attempts = failed_attempts(range);
    if (attempts < threshold) {
        return 0;
    }
    int64_t length = length_of(range) >> min_i64(attempts - threshold + 1, 31);
    return attempts + 1 >= limit || length == 0 ? 1 : length;
}

int64_t share_window_room(const struct share_window *window)
{
    const struct share_rules *rules = &window->rules;
    int64_t exempt = min_i64(window->counts.archiving, SHARE_LETTERS_MAX) +
                     (rules->orders_keys ? window->counts.backing_off : 0);
    return min_i64(rules->unfinished_max + exempt, SHARE_UNFINISHED_MAX) -
           window->counts.unfinished;
}

/* With the order of keys, records enter the window by share_window_set_keys() alone. */
static struct share_range fresh_range(const struct share_window *window, int64_t end_offset)
{
    struct share_range fresh = {.first_offset = window->end_offset, .end_offset = end_offset};
    if (window->rules.orders_keys) {
        fresh.end_offset = min_i64(end_offset, window->order.empty_end_offset);
        fresh.key = SHARE_KEY_NO_RECORD;
        fresh.is_next = true;
    }
    return fresh;
}

/* Isolated retries take a fetch each.  Where they can wait outside the window, new records get
 * every second fetch. */
static bool is_turn_of(const struct share_window *window, const struct share_range *fresh)
{
    return window->was_isolated && window->deferred.count > 0 && length_of(fresh) > 0 &&
           share_window_room(window) > 0;
}

struct share_span share_window_offer(const struct share_window *window, uint64_t member,
                                     int64_t visible_end, int64_t records_max, int64_t gap_max)
{
    const struct share_range fresh = fresh_range(window, visible_end);
    struct share_span span = {0};
    for (uint32_t i = is_turn_of(window, &fresh) ? window->ranges.count : 0;
         i <= window->ranges.count && records_max > 0; i++) {
        bool is_fresh = i == window->ranges.count;
        const struct share_range *next = is_fresh ? &fresh : &window->ranges.at[i];
        if (!may_acquire(window, next, member)) {
            continue;
        }
        struct share_range range = *next;
        int64_t isolated = isolated_length(window, &range);
        range.end_offset = min_i64(range.end_offset, visible_end);
        int64_t length = min_i64(length_of(&range), records_max);
        length = is_fresh ? min_i64(length, share_window_room(window)) : length;
        bool is_first = span.end_offset == 0;
        if (length <= 0 ||
            (!is_first && (isolated > 0 || range.first_offset - span.end_offset > gap_max))) {
            break;
        }
        span.first_offset = is_first ? range.first_offset : span.first_offset;
        span.end_offset = range.first_offset + (isolated > 0 ? min_i64(isolated, length) : length);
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
    window->version++;
    window->was_isolated = claim->is_closed;
    range->delivery_count = (int16_t)min_i64(failed_attempts(range) + 1, INT16_MAX);
    range->state = SHARE_ACQUIRED;
    range->member = claim->holder.member;
    range->owner = claim->holder.owner;
    range->due_ms = window->now_ms + window->rules.lock_ms;
    note_acquired(claim, range);
}

static bool acquire(struct share_window *window, struct share_range *range, void *context)
{
    struct share_claim *claim = context;
    if (range->key == SHARE_KEY_NO_RECORD && range->state == SHARE_AVAILABLE) {
        return finish(window, length_of(range), SHARE_DROPPED_COMPACTION);
    }
    if (is_satisfied(claim) || !may_acquire(window, range, claim->holder.member)) {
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
    require(claim->holder.member != 0 && claim->holder.owner != 0);
    if (batches.first_offset < window->end_offset) {
        window_rewrite(window, batches, acquire, claim);
    }
    struct share_range fresh = fresh_range(window, batches.end_offset);
    if (fresh.key == SHARE_KEY_NO_RECORD && batches.first_offset <= window->end_offset) {
        share_window_skip(window, (struct share_span){fresh.first_offset, fresh.end_offset},
                          SHARE_DROPPED_COMPACTION);
        return;
    }
    if (is_satisfied(claim) || batches.first_offset > window->end_offset ||
        length_of(&fresh) <= 0 || share_window_room(window) <= 0) {
        return;
    }
    shorten(&fresh, claim->is_exact ? share_window_room(window)
                                    : SHARE_UNFINISHED_MAX - window->counts.unfinished);
    lock(window, claim, &fresh);
    window_append(window, &fresh);
    window->end_offset = fresh.end_offset;
}

static bool skip(struct share_window *window, struct share_range *range, void *outcome)
{
    return (range->state != SHARE_AVAILABLE && !is_inherited(range)) ||
           finish(window, length_of(range), *(enum share_outcome *)outcome);
}

void share_window_skip(struct share_window *window, struct share_span batches,
                       enum share_outcome outcome)
{
    if (batches.first_offset < window->end_offset) {
        window_rewrite(window, batches, skip, &outcome);
    }
    if (batches.first_offset <= window->end_offset && window->end_offset < batches.end_offset) {
        (void)finish(window, batches.end_offset - window->end_offset, outcome);
        window->end_offset = batches.end_offset;
    }
}

static bool disown(struct share_window *window, struct share_range *range, void *owner)
{
    (void)window;
    range->owner = range->owner != *(const uint64_t *)owner ? range->owner : 0;
    return true;
}

void share_window_disown(struct share_window *window, uint64_t owner, struct share_span span)
{
    window_rewrite(window, span, disown, &owner);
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

static bool holds(struct share_holder holder, const struct share_range *range)
{
    return range->member == holder.member && (range->owner == holder.owner || is_inherited(range));
}

static bool holds_all(const struct share_window *window, struct share_holder holder,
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
                !holds(holder, &window->ranges.at[place])) {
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
    range->end_offset = min_i64(range->end_offset, at->last_offset + 1);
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
        range->end_offset = min_i64(range->end_offset, (*cursor)->first_offset);
        return true;
    }
    switch (first_type(*cursor, range)) {
    case SHARE_ACCEPT:
        return finish(window, length_of(range), SHARE_ACCEPTED);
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
        return finish(window, length_of(range), SHARE_DROPPED_COMPACTION);
    }
}

enum wire_error share_window_acknowledge(struct share_window *window, struct share_holder holder,
                                         const struct share_acknowledgement *list, int32_t count)
{
    require(holder.member != 0 && count > 0);
    if (list[count - 1].last_offset >= window->end_offset) {
        return WIRE_ERROR_INVALID_REQUEST;
    }
    if (!holds_all(window, holder, list, count)) {
        return WIRE_ERROR_INVALID_RECORD_STATE;
    }
    struct share_span span = {list[0].first_offset, list[count - 1].last_offset + 1};
    window_rewrite(window, span, acknowledge, &list);
    return WIRE_ERROR_NONE;
}

/* ---- Dead letters ---- */

static bool needs_letter(const struct share_window *window, const struct share_range *range)
{
    return range->state == SHARE_ARCHIVING && range->version <= window->saved_version &&
           range->due_ms == 0;
}

uint32_t share_window_list_letters(const struct share_window *window, int64_t from_offset,
                                   struct share_letter letters[SHARE_LETTERS_MAX])
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < window->ranges.count; i++) {
        const struct share_range *range = &window->ranges.at[i];
        int64_t offset = range->first_offset > from_offset ? range->first_offset : from_offset;
        for (;
             needs_letter(window, range) && offset < range->end_offset && count < SHARE_LETTERS_MAX;
             offset++) {
            letters[count++] = (struct share_letter){.offset = offset,
                                                     .delivery_count = range->delivery_count,
                                                     .is_rejected = range->is_rejected};
        }
    }
    return count;
}

/* The pass ends with the last letter, so the cursor never runs past it. */
static bool archive(struct share_window *window, struct share_range *range, void *context)
{
    const struct share_letter **cursor = context;
    while ((*cursor)->offset < range->first_offset) {
        ++*cursor;
    }
    if (range->first_offset < (*cursor)->offset) {
        range->end_offset = min_i64(range->end_offset, (*cursor)->offset);
        return true;
    }
    ensure(needs_letter(window, range));
    shorten(range, 1);
    range->due_ms = window->now_ms + WINDOW_POSTPONED_MS;
    return (*cursor)->is_postponed || finish(window, 1, (*cursor)->outcome);
}

void share_window_archive(struct share_window *window, const struct share_letter *letters,
                          uint32_t count)
{
    if (count > 0) {
        struct share_span span = {letters[0].offset, letters[count - 1].offset + 1};
        window_rewrite(window, span, archive, &letters);
    }
}

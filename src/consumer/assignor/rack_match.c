/* SPDX-License-Identifier: Apache-2.0
 *
 * rack_match.c -- a maximum matching by augmenting paths.
 *
 * Paths lead through racks and not through members, so their cost does not grow with the group.
 */
#include "consumer/assignor/rack_match.h"

#include "base/array.h"

enum { RACKS = ASSIGNOR_RACKS_MAX + 1, NO_RACK = -1 };

struct rack {
    int32_t count;     /* units */
    int32_t quota;     /* sum over its seats */
    int32_t wanted;    /* the quota, and the extras that its seats would keep */
    int32_t count_max; /* the quota, and all extras that its seats may take */
};

/* The units of a rack that are near to a certain other rack.  Some may have left since. */
struct movers {
    struct assignment_unit **units;
    size_t count;
    size_t capacity;
};

struct match {
    struct rack racks[RACKS];
    int32_t rack_count;
    int32_t extras_left;
    uint64_t full;         /* racks from which no path leads to free room */
    struct movers *movers; /* for each pair of racks */
};

static bool has_rack(uint64_t racks, int32_t rack)
{
    return (racks >> rack & 1) != 0;
}

static bool has_room(const struct match *match, const struct rack *rack)
{
    return rack->count < (match->extras_left > 0 ? rack->count_max : rack->quota);
}

static void put(struct match *match, struct assignment_unit *unit, int32_t to)
{
    if (unit->rack != NO_RACK) {
        struct rack *from = &match->racks[unit->rack];
        match->extras_left += from->count > from->quota;
        from->count--;
    }
    unit->rack = to;
    match->racks[to].count++;
    match->extras_left -= match->racks[to].count > match->racks[to].quota;
    for (int32_t other = 0; other < match->rack_count; other++) {
        if (other != to && has_rack(unit->near, other) && match->racks[other].count_max > 0) {
            struct movers *movers = &match->movers[to * match->rack_count + other];
            array_reserve(movers->units, movers->capacity, movers->count + 1);
            movers->units[movers->count++] = unit;
        }
    }
}

/* Returns the newest unit that can move, because old units still have their owners. */
static struct assignment_unit *find_mover(struct match *match, int32_t from, int32_t to)
{
    struct movers *movers = &match->movers[from * match->rack_count + to];
    while (movers->count > 0 && movers->units[movers->count - 1]->rack != from) {
        movers->count--;
    }
    return movers->count > 0 ? movers->units[movers->count - 1] : NULL;
}

/* A step of a path.  The rack takes a unit from the rack before, or yields an extra to it. */
struct step {
    int32_t rack;
    struct assignment_unit *unit; /* NULL: yields an extra */
    const struct step *before;
};

static void follow_path(struct match *match, const struct step *step)
{
    for (; step != NULL; step = step->before) {
        if (step->unit != NULL) {
            put(match, step->unit, step->rack);
        }
    }
}

static void make_room(struct match *match, struct assignment_unit *unit)
{
    struct step steps[RACKS];
    struct step *end = steps;
    for (int32_t rack = 0; rack < match->rack_count; rack++) {
        if (has_rack(unit->near & ~match->full, rack)) {
            *end++ = (struct step){rack, unit, NULL};
        }
    }
    uint64_t seen = match->full | unit->near;
    for (const struct step *step = steps; step < end; step++) {
        const struct rack *rack = &match->racks[step->rack];
        if (has_room(match, rack)) {
            follow_path(match, step);
            return;
        }
        for (int32_t to = 0; to < match->rack_count; to++) {
            if (has_rack(seen, to)) {
                continue;
            }
            struct assignment_unit *mover = find_mover(match, step->rack, to);
            bool has_extra = match->racks[to].count > match->racks[to].quota;
            if (mover != NULL || (has_extra && rack->count < rack->count_max)) {
                seen |= 1ull << to;
                *end++ = (struct step){to, mover, step};
            }
        }
    }
    match->full = seen;
}

/* Prefers the rack that lacks most, which also spreads each topic over the racks. */
static void add(struct match *match, struct assignment_unit *unit)
{
    int32_t best = NO_RACK;
    int32_t best_lack = 0;
    for (int32_t i = 0; i < match->rack_count; i++) {
        const struct rack *rack = &match->racks[i];
        if (has_rack(unit->near, i) && has_room(match, rack) &&
            rack->wanted - rack->count > best_lack) {
            best = i;
            best_lack = rack->wanted - rack->count;
        }
    }
    if (best != NO_RACK) {
        put(match, unit, best);
    } else {
        make_room(match, unit);
    }
}

static bool could_stay(const struct assignment_unit *unit)
{
    return unit->old != NULL && !has_rack(unit->near, unit->old->subscriber->rack);
}

void rack_match(const struct pool *pool, int32_t rack_count, struct assignment_unit *units,
                int32_t count, int32_t *extras)
{
    struct match match = {.rack_count = rack_count, .extras_left = pool->extras};
    size_t pairs = (size_t)rack_count * (size_t)rack_count;
    match.movers = memory_allocate_zeroed(pairs * sizeof *match.movers);
    for (int32_t i = 0; i < pool->seat_count; i++) {
        const struct seat *seat = &pool->seats[i];
        struct rack *rack = &match.racks[seat->subscriber->rack];
        rack->quota += seat->quota;
        rack->wanted += seat->quota + (seat->count > seat->quota);
        rack->count_max += seat->quota + seat->takes_extra;
    }
    for (int32_t i = 0; i < count; i++) {
        units[i].rack = NO_RACK;
        if (units[i].seat != NULL) {
            put(&match, &units[i], units[i].seat->subscriber->rack);
        }
    }
    /* Parcels with an owner in a far rack come last: they need not move if no room is left. */
    for (int is_late = 0; is_late < 2; is_late++) {
        for (int32_t i = 0; i < count; i++) {
            if (units[i].seat == NULL && could_stay(&units[i]) == is_late) {
                add(&match, &units[i]);
            }
        }
    }
    for (int32_t i = 0; i < rack_count; i++) {
        int32_t above = match.racks[i].count - match.racks[i].quota;
        extras[i] = above > 0 ? above : 0;
    }
    for (size_t i = 0; i < pairs; i++) {
        memory_free(match.movers[i].units);
    }
    memory_free(match.movers);
}

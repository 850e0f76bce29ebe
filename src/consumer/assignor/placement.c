/* SPDX-License-Identifier: Apache-2.0
 *
 * placement.c -- chooses the partitions for the seats of a pool.
 *
 * Quotas come first, racks second, and old owners third.
 */
#include "base/assert.h"
#include "base/divisor.h"
#include "base/memory.h"
#include "consumer/assignor/rack_match.h"

enum { ANY_RACK = -1 };

struct placement {
    struct pool *pool;
    struct assignment_unit *units;
    int32_t count;
    int32_t *order;     /* indexes of the units, in the order in which old owners keep them */
    struct seat **open; /* space for all seats */
};

/* Steps of the golden ratio visit all units once, and evenly from the start.  So members give up
 * partitions of all topics, and a new member does not get the whole last topic. */
static int32_t stride_for(int32_t count)
{
    int32_t stride = (int32_t)((int64_t)count * 618034 / 1000000);
    while (greatest_common_divisor((uint32_t)count, (uint32_t)stride) != 1) {
        stride++;
    }
    return stride;
}

/* The stride chooses the topics, and each topic gives its partitions in ascending order.  So a
 * member keeps the lowest ones, as in Kafka. */
static int32_t *order_units(const struct assignment_unit *units, int32_t count)
{
    int32_t *order = memory_allocate((size_t)count * sizeof *order);
    int32_t *given = memory_allocate_zeroed((size_t)count * sizeof *given); /* by first unit */
    int32_t stride = stride_for(count);
    for (int32_t i = 0, at = 0; i < count; i++, at = (at + stride) % count) {
        int32_t first = at - units[at].number;
        order[i] = first + given[first]++;
    }
    memory_free(given);
    return order;
}

static void clear_seats(struct placement *placement)
{
    for (int32_t i = 0; i < placement->pool->seat_count; i++) {
        seat_set_count(&placement->pool->seats[i], 0);
    }
    for (int32_t i = 0; i < placement->count; i++) {
        placement->units[i].seat = NULL;
    }
}

/* Returns false when the seat is full.  *extras: the extras that seats may still take. */
static bool give(struct seat *seat, struct assignment_unit *unit, int32_t *extras)
{
    if (seat->count >= seat->quota + (seat->takes_extra && *extras > 0)) {
        return false;
    }
    seat_set_count(seat, seat->count + 1);
    *extras -= seat->count > seat->quota;
    unit->seat = seat;
    return true;
}

static bool is_in(const struct seat *seat, int32_t rack)
{
    return rack == ANY_RACK || seat->subscriber->rack == rack;
}

static bool waits_for(const struct assignment_unit *unit, int32_t rack)
{
    return unit->seat == NULL && (rack == ANY_RACK || unit->rack == rack);
}

static void keep(struct placement *placement, int32_t rack, bool only_near, int32_t *extras)
{
    for (int32_t i = 0; i < placement->count; i++) {
        struct assignment_unit *unit = &placement->units[placement->order[i]];
        if (waits_for(unit, rack) && unit->old != NULL && is_in(unit->old, rack) &&
            (!only_near || (unit->near >> unit->old->subscriber->rack & 1) != 0)) {
            (void)give(unit->old, unit, extras);
        }
    }
}

/* Deals like cards, so that each topic spreads over the seats. */
static void deal(struct placement *placement, int32_t rack, int32_t *extras)
{
    int32_t open_count = 0;
    for (int32_t i = 0; i < placement->pool->seat_count; i++) {
        if (is_in(&placement->pool->seats[i], rack)) {
            placement->open[open_count++] = &placement->pool->seats[i];
        }
    }
    int32_t turn = 0;
    for (int32_t i = 0; i < placement->count; i++) {
        while (waits_for(&placement->units[i], rack)) {
            ensure(open_count > 0);
            turn = turn < open_count ? turn : 0;
            if (give(placement->open[turn], &placement->units[i], extras)) {
                turn++;
            } else {
                placement->open[turn] = placement->open[--open_count];
            }
        }
    }
}

static void fill(struct placement *placement, int32_t rack, int32_t extras)
{
    keep(placement, rack, false, &extras);
    deal(placement, rack, &extras);
}

/* Seats the units that can have a near owner.  Returns the extras that are left. */
static int32_t fill_racks(struct placement *placement, int32_t rack_count)
{
    int32_t extras[ASSIGNOR_RACKS_MAX + 1];
    int32_t left = placement->pool->extras;
    keep(placement, ANY_RACK, true, &left);
    rack_match(placement->pool, rack_count, placement->units, placement->count, extras);
    clear_seats(placement);
    left = placement->pool->extras;
    for (int32_t rack = 0; rack < rack_count; rack++) {
        fill(placement, rack, extras[rack]);
        left -= extras[rack];
    }
    return left;
}

/* Racks matter only when some unit has a replica in the rack of a seat, and some has none. */
static bool racks_matter(const struct placement *placement)
{
    uint64_t racks = 0;
    for (int32_t i = 0; i < placement->pool->seat_count; i++) {
        racks |= 1ull << placement->pool->seats[i].subscriber->rack;
    }
    bool has_near = false;
    bool has_far = false;
    for (int32_t i = 0; i < placement->count; i++) {
        has_near = has_near || (placement->units[i].near & racks) > 1;
        has_far = has_far || (~placement->units[i].near & racks) != 0;
    }
    return has_near && has_far;
}

void placement_run(struct pool *pool, int32_t rack_count, struct assignment_unit *units,
                   int32_t count)
{
    struct placement placement = {
        pool, units, count, order_units(units, count),
        memory_allocate((size_t)pool->seat_count * sizeof(struct seat *))};
    clear_seats(&placement);
    int32_t extras = racks_matter(&placement) ? fill_racks(&placement, rack_count) : pool->extras;
    fill(&placement, ANY_RACK, extras);
    memory_free(placement.open);
    memory_free(placement.order);
}

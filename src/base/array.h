/* SPDX-License-Identifier: Apache-2.0
 *
 * array.h -- arrays that grow, and the search in a short array of ids.
 *
 * The owner keeps a pointer, a count and a capacity side by side, all zero at first, and frees the
 * pointer with memory_free().
 *
 * Locality: any thread; an array has one owner.
 */
#ifndef BASE_ARRAY_H
#define BASE_ARRAY_H

#include "base/assert.h"
#include "base/memory.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Returns the capacity that an array gets for count elements: at least twice the present one, so
 * that adding n elements one by one copies fewer than 2n.  The type of the owner's capacity holds
 * numbers up to capacity_max. */
static inline size_t array_grown(size_t capacity, size_t count, size_t capacity_max)
{
    size_t doubled = capacity > 0 ? 2 * capacity : 2;
    size_t grown = doubled > count ? doubled : count;
    ensure(grown <= capacity_max);
    return grown;
}

/* Makes space for count elements.  The elements move when the array grows: pointers to them do not
 * survive.  The arguments are evaluated more than once. */
#define array_reserve(elements, capacity, count)                                                   \
    do {                                                                                           \
        if ((count) > (capacity)) {                                                                \
            (capacity) =                                                                           \
                (__typeof__(capacity))array_grown((capacity), (count), (__typeof__(capacity))-1);  \
            (elements) = memory_reallocate((elements), (capacity) * sizeof *(elements));           \
        }                                                                                          \
    } while (0)

static inline bool array_has_id(const uint32_t *ids, size_t count, uint32_t id)
{
    for (size_t i = 0; i < count; i++) {
        if (ids[i] == id) {
            return true;
        }
    }
    return false;
}

#endif

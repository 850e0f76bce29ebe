/* SPDX-License-Identifier: Apache-2.0
 *
 * ranked.h -- chooses the heaviest items for a list of bounded length.
 *
 * Locality: plain data.
 */
#ifndef ADMIN_VIEW_RANKED_H
#define ADMIN_VIEW_RANKED_H

#include <stdint.h>
#include <stdlib.h>

struct ranked {
    const void *item;
    int64_t weight;
};

static inline int ranked_compare(const void *left, const void *right)
{
    int64_t a = ((const struct ranked *)left)->weight;
    int64_t b = ((const struct ranked *)right)->weight;
    return (a < b) - (a > b);
}

/* Moves the chosen items to the front and returns their number.  A list that fits keeps its order.
 */
static inline size_t ranked_keep(struct ranked *items, size_t count, size_t count_max)
{
    if (count <= count_max) {
        return count;
    }
    qsort(items, count, sizeof *items, ranked_compare);
    return count_max;
}

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * budget.c -- see budget.h.
 */
#include "base/budget.h"

#include "base/assert.h"
#include "base/buf.h"

void budget_init(struct budget *budget, size_t limit_bytes, struct budget *pool)
{
    require(pool == NULL || pool->pool == NULL);
    *budget = (struct budget){.limit_bytes = limit_bytes, .pool = pool};
}

/* Returns the new sum, or 0 when the bytes do not fit. */
static size_t add(struct budget *budget, size_t bytes)
{
    size_t used_bytes = budget_used_bytes(budget);
    do {
        if (bytes > budget->limit_bytes - used_bytes) {
            return 0;
        }
    } while (!atomic_compare_exchange_weak_explicit(&budget->used_bytes, &used_bytes,
                                                    used_bytes + bytes, memory_order_relaxed,
                                                    memory_order_relaxed));
    return used_bytes + bytes;
}

bool budget_take(struct budget *budget, size_t bytes)
{
    require(bytes > 0);
    size_t used_bytes = add(budget, bytes);
    if (used_bytes <= BUDGET_SMALL_BYTES || budget->pool == NULL) {
        return used_bytes > 0;
    }
    if (add(budget->pool, bytes) == 0) {
        budget_give_back(budget, bytes);
        return false;
    }
    atomic_fetch_add_explicit(&budget->pooled_bytes, bytes, memory_order_relaxed);
    return true;
}

struct buf *budget_new_buf(struct budget *budget, size_t capacity_bytes)
{
    require(capacity_bytes > BUDGET_SMALL_BYTES);
    if (capacity_bytes > budget->limit_bytes - budget_used_bytes(budget) ||
        (budget->pool != NULL && add(budget->pool, capacity_bytes) == 0)) {
        return NULL;
    }
    struct buf *buf = buf_new(capacity_bytes);
    buf->pool = budget->pool;
    return buf;
}

bool budget_adopt_buf(const struct budget *budget, struct buf *buf)
{
    if (buf->capacity_bytes <= BUDGET_SMALL_BYTES || buf->pool != NULL || budget->pool == NULL) {
        return true;
    }
    buf->pool = add(budget->pool, buf->capacity_bytes) > 0 ? budget->pool : NULL;
    return buf->pool != NULL;
}

void budget_end(struct budget *budget)
{
    size_t pooled_bytes = atomic_load_explicit(&budget->pooled_bytes, memory_order_relaxed);
    if (pooled_bytes > 0) {
        budget_give_back(budget->pool, pooled_bytes);
    }
    budget_init(budget, budget->limit_bytes, budget->pool);
}

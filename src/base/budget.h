/* SPDX-License-Identifier: Apache-2.0
 *
 * budget.h -- a limit on the memory that several arenas and buffers take together.
 *
 * A budget may draw on a pool, which is a budget that many share.  The first BUDGET_SMALL_BYTES
 * spare the pool, so small owners neither contend for it nor fail when it is empty.
 *
 * Locality: any thread may take; the owner ends the budget after all of them.
 */
#ifndef BASE_BUDGET_H
#define BASE_BUDGET_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

#define BUDGET_SMALL_BYTES 65536u

struct buf;

struct budget {
    _Atomic size_t used_bytes;
    _Atomic size_t pooled_bytes; /* the part of used_bytes that the pool counts too */
    size_t limit_bytes;
    struct budget *pool; /* NULL: none */
};

void budget_init(struct budget *budget, size_t limit_bytes, struct budget *pool);
/* Returns false, and takes nothing, when the budget or its pool would exceed its limit. */
bool budget_take(struct budget *budget, size_t bytes);
/* Returns a buf of more than BUDGET_SMALL_BYTES, or NULL when the budget or its pool has no room
 * for it.  The buf may outlive the budget; the pool counts it until its last reference is gone. */
struct buf *budget_new_buf(struct budget *budget, size_t capacity_bytes);
/* Lets the pool count a large buf that was made in another way.  Returns false when the pool has no
 * room. */
bool budget_adopt_buf(const struct budget *budget, struct buf *buf);
/* Returns everything that was taken to the pool. */
void budget_end(struct budget *budget);

static inline size_t budget_used_bytes(const struct budget *budget)
{
    return atomic_load_explicit(&budget->used_bytes, memory_order_relaxed);
}

/* Takes back bytes from a budget without a pool. */
static inline void budget_give_back(struct budget *budget, size_t bytes)
{
    atomic_fetch_sub_explicit(&budget->used_bytes, bytes, memory_order_relaxed);
}

#endif

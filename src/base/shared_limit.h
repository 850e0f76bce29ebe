/* SPDX-License-Identifier: Apache-2.0
 *
 * shared_limit.h -- a limit on the bytes that all shards hold together, without a lock.
 *
 * Each shard keeps an account of its own bytes, and adds to the shared sum only in steps.  So a
 * busy shard can use what idle ones leave, and small requests touch no shared cache line.
 *
 * Locality: a limit any thread; an account its owner.
 */
#ifndef BASE_SHARED_LIMIT_H
#define BASE_SHARED_LIMIT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SHARED_LIMIT_STEP_BYTES 16384

struct shared_limit {
    _Atomic uint64_t used_bytes; /* off by less than a step for each account */
    uint64_t bytes_max;
};

struct limit_account {
    struct shared_limit *limit; /* NULL: none */
    uint64_t bytes;
    uint64_t added_bytes; /* the part of the shared sum that stands for this account */
};

static inline uint64_t shared_limit_used(const struct shared_limit *limit)
{
    return atomic_load_explicit(&limit->used_bytes, memory_order_relaxed);
}

static inline void limit_account_set(struct limit_account *account, uint64_t bytes)
{
    uint64_t stepped_bytes = bytes - bytes % SHARED_LIMIT_STEP_BYTES;
    account->bytes = bytes;
    if (account->limit != NULL && stepped_bytes != account->added_bytes) {
        atomic_fetch_add_explicit(&account->limit->used_bytes, stepped_bytes - account->added_bytes,
                                  memory_order_relaxed);
        account->added_bytes = stepped_bytes;
    }
}

/* Returns the bytes of all accounts of the limit. */
static inline uint64_t limit_account_sum(const struct limit_account *account)
{
    return shared_limit_used(account->limit) - account->added_bytes + account->bytes;
}

/* Returns true when all accounts together have reached this percentage of the limit. */
static inline bool limit_account_reaches(const struct limit_account *account, uint32_t percent)
{
    return account->limit != NULL &&
           limit_account_sum(account) * 100 >= account->limit->bytes_max * percent;
}

/* Returns the bytes that this account may hold now, as one of account_count.  A quarter of an equal
 * share is kept for each account, so that none starves. */
static inline uint64_t limit_account_allowance(const struct limit_account *account,
                                               uint32_t account_count)
{
    if (account->limit == NULL) {
        return UINT64_MAX;
    }
    uint64_t bytes_max = account->limit->bytes_max;
    uint64_t kept = bytes_max / account_count / 4;
    uint64_t taken = limit_account_sum(account) - account->bytes + kept * (account_count - 1);
    return taken + kept < bytes_max ? bytes_max - taken : kept;
}

static inline bool limit_account_is_full(const struct limit_account *account)
{
    return limit_account_reaches(account, 100);
}

#endif

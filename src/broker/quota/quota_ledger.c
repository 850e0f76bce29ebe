/* SPDX-License-Identifier: Apache-2.0
 *
 * quota_ledger.c -- see quota_ledger.h.  An account may stand in any place of one row of the table.
 */
#include "broker/quota/quota_ledger.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/memory.h"

#include <stdatomic.h>

#define ROW_PLACES 8
#define ROWS (QUOTA_LEDGER_ACCOUNTS / ROW_PLACES)

struct quota_place {
    _Atomic uint64_t account; /* 0: never used */
    _Atomic uint64_t paid_ns; /* time at which the debt ends */
};

struct quota_ledger {
    uint64_t secret;
    struct quota_place rows[ROWS][ROW_PLACES];
};

struct quota_ledger *quota_ledger_new(uint64_t secret)
{
    struct quota_ledger *ledger = memory_allocate_zeroed(sizeof *ledger);
    ledger->secret = secret;
    return ledger;
}

void quota_ledger_free(struct quota_ledger *ledger)
{
    memory_free(ledger);
}

uint64_t quota_ledger_account(const struct quota_ledger *ledger, uint64_t parent, const void *name,
                              size_t name_bytes)
{
    uint64_t hash =
        hash_with_secret((struct hash_secret){{ledger->secret, parent}}, name, name_bytes);
    return hash != 0 ? hash : 1;
}

static uint64_t time_until(uint64_t paid_ns, uint64_t now_ns)
{
    return paid_ns > now_ns ? paid_ns - now_ns : 0;
}

/* Returns the position of the account in its row, or ROW_PLACES. */
static size_t find_place(const struct quota_place *row, uint64_t account)
{
    size_t position = 0;
    while (position < ROW_PLACES && atomic_load(&row[position].account) != account) {
        position++;
    }
    return position;
}

/* Gives the place with the smallest debt to the account. */
static size_t take_place(struct quota_place *row, uint64_t account, uint64_t now_ns,
                         struct counter *evicted)
{
    size_t least = 0;
    uint64_t least_paid_ns = UINT64_MAX;
    for (size_t i = 0; i < ROW_PLACES; i++) {
        uint64_t paid_ns = atomic_load(&row[i].paid_ns);
        if (paid_ns < least_paid_ns) {
            least = i;
            least_paid_ns = paid_ns;
        }
    }
    if (least_paid_ns > now_ns) {
        counter_add(evicted, 1);
        atomic_store(&row[least].paid_ns, now_ns);
    }
    atomic_store(&row[least].account, account);
    return least;
}

uint64_t quota_ledger_debt_ns(const struct quota_ledger *ledger, uint64_t account, uint64_t now_ns)
{
    require(account != 0);
    const struct quota_place *row = ledger->rows[account % ROWS];
    size_t position = find_place(row, account);
    return position < ROW_PLACES ? time_until(atomic_load(&row[position].paid_ns), now_ns) : 0;
}

uint64_t quota_ledger_charge(struct quota_ledger *ledger, uint64_t account, uint64_t now_ns,
                             uint64_t cost_ns, uint64_t debt_ns_max, struct counter *evicted)
{
    require(account != 0 && cost_ns <= debt_ns_max);
    struct quota_place *row = ledger->rows[account % ROWS];
    size_t position = find_place(row, account);
    if (position == ROW_PLACES) {
        position = take_place(row, account, now_ns, evicted);
    }
    uint64_t paid_ns = atomic_load(&row[position].paid_ns);
    uint64_t debt_ns = 0;
    do {
        debt_ns = time_until(paid_ns, now_ns) + cost_ns;
        debt_ns = debt_ns < debt_ns_max ? debt_ns : debt_ns_max;
    } while (!atomic_compare_exchange_weak(&row[position].paid_ns, &paid_ns, now_ns + debt_ns));
    return debt_ns;
}

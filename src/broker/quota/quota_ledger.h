/* SPDX-License-Identifier: Apache-2.0
 *
 * quota_ledger.h -- the accounts of all clients that have used a quota lately, for the whole
 * broker.
 *
 * An account is a token bucket in one number: the time at which the quota will have paid for all
 * that was used.  The distance to that time is the account's debt.  So any shard charges an account
 * with one compare-and-swap, and an account without debt needs no place.
 *
 * The table has a fixed size.  When all places for a new account are taken, the smallest debt among
 * them is forgiven.  Shards that take a place at the same instant may lose or misplace one charge.
 *
 * Locality: any thread.
 */
#ifndef BROKER_QUOTA_QUOTA_LEDGER_H
#define BROKER_QUOTA_QUOTA_LEDGER_H

#include "base/counter.h"

#include <stddef.h>
#include <stdint.h>

#define QUOTA_LEDGER_ACCOUNTS 65536

struct quota_ledger;

/* Returns an empty ledger.  secret: random, so that clients cannot choose names that collide. */
struct quota_ledger *quota_ledger_new(uint64_t secret);
/* Accepts NULL. */
void quota_ledger_free(struct quota_ledger *ledger);

/* Returns the number of an account, never 0.  For a name of several parts, pass the result for the
 * earlier parts as parent. */
uint64_t quota_ledger_account(const struct quota_ledger *ledger, uint64_t parent, const void *name,
                              size_t name_bytes);

uint64_t quota_ledger_debt_ns(const struct quota_ledger *ledger, uint64_t account, uint64_t now_ns);
/* Raises the debt by cost_ns, but not above debt_ns_max, and returns the new debt.  Counts in
 * evicted when another account loses its place. */
uint64_t quota_ledger_charge(struct quota_ledger *ledger, uint64_t account, uint64_t now_ns,
                             uint64_t cost_ns, uint64_t debt_ns_max, struct counter *evicted);

#endif

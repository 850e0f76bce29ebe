/* SPDX-License-Identifier: Apache-2.0
 *
 * expiry.h -- lets a day pass for idempotent producers that sleep.
 *
 * A short producer_id_expiration_ms would not do.  It would also forget producers that wait for an
 * answer, and their retries could rightly be stored twice.  So only the sleepers become old, in the
 * tables of the running brokers.  The brokers then forget them by their own checks.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_EXPIRY_H
#define TESTS_SIM_CLUSTER_SIM_EXPIRY_H

#include <stdint.h>

struct cluster_sim;
struct producer_table;

/* All zero when new. */
struct expiry {
    int64_t *ids; /* of all producers that have slept */
    uint32_t count;
    uint32_t capacity;
};

void expiry_free(struct expiry *expiry);
/* Call this from time to time. */
void expiry_watch(struct expiry *expiry, struct cluster_sim *sim);
/* Removes all producers that have slept from a copy of a table.  Replicas differ in these. */
void expiry_remove_sleepers(const struct expiry *expiry, struct producer_table *copy);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * acl_cache.h -- remembers recent decisions, because a client asks the same with every request.
 *
 * A question has one slot, and replaces the question that was there.  A slot holds the whole
 * question, so questions with equal hashes only cost time.
 *
 * Private: for this folder alone.
 */
#ifndef CLUSTER_ACL_CACHE_H
#define CLUSTER_ACL_CACHE_H

#include "cluster/acl.h"

struct acl_cache_slot;

/* Begins zeroed; the owner frees slots with memory_free(). */
struct acl_cache {
    struct acl_cache_slot *slots;
    size_t slot_count;   /* 0 or a power of two */
    uint64_t generation; /* slots of other generations are empty */
};

/* Forgets all decisions, and grows with the number of ACLs up to 1 MiB. */
void acl_cache_reset(struct acl_cache *cache, size_t acl_count);
/* Returns the place of the question's decision, which the caller fills in unless *is_known. Returns
 * NULL when the cache has no room for this question. */
struct acl_decision *acl_cache_place(const struct acl_cache *cache,
                                     const struct acl_question *question, bool *is_known);

#endif

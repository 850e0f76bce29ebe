/* SPDX-License-Identifier: Apache-2.0
 *
 * grant_cache.h -- the questions that the ACLs have lately answered with yes (access/access.c).
 *
 * A producer asks the same question with every request, and a search among a thousand ACLs costs a
 * tenth of a small request.  A slot holds the whole question, so equal hashes grant nothing.
 *
 * Locality: one for each shard; all zero when empty.
 */
#ifndef BROKER_STATE_GRANT_CACHE_H
#define BROKER_STATE_GRANT_CACHE_H

#include "cluster/address.h"

#include <stdint.h>

#define GRANT_CACHE_SLOTS 256
#define GRANT_NAMES_BYTES 227 /* fills a slot to 256 bytes; longer questions are not kept */

/* Has no padding, so that equal grants have equal bytes up to the end of their names. */
struct grant {
    uint64_t acl_changes; /* the state of the ACLs that gave the answer; never 0 in a used slot */
    struct cluster_address address;
    uint8_t operation;
    uint8_t resource_type;
    uint8_t principal_bytes;
    uint8_t name_bytes;
    char names[GRANT_NAMES_BYTES]; /* the principal, then the name of the resource */
};

struct grant_cache {
    struct grant slots[GRANT_CACHE_SLOTS]; /* by hash; a new grant replaces the old one */
};

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * murmur2.h -- the partition of a key, as Java's producer chooses it.
 *
 * The hash has no secret, so it does not suit tables; hash.h does.
 *
 * Locality: any thread.
 */
#ifndef BASE_MURMUR2_H
#define BASE_MURMUR2_H

#include <stddef.h>
#include <stdint.h>

/* Returns a number below partition_count, which must be positive.  An empty key has a partition
 * too; the caller chooses one for a null key. */
int32_t murmur2_partition(const void *key, size_t length, int32_t partition_count);

#endif

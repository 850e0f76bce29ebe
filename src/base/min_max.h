/* SPDX-License-Identifier: Apache-2.0
 *
 * min_max.h -- the smaller and the larger of two numbers.
 *
 * Unlike macros, these functions evaluate their arguments once, and name the type in which they
 * compare.
 *
 * Locality: any; pure.
 */
#ifndef BASE_MIN_MAX_H
#define BASE_MIN_MAX_H

#include <stdint.h>

static inline int64_t min_i64(int64_t left, int64_t right)
{
    return left < right ? left : right;
}

static inline int64_t max_i64(int64_t left, int64_t right)
{
    return left > right ? left : right;
}

static inline uint64_t min_u64(uint64_t left, uint64_t right)
{
    return left < right ? left : right;
}

static inline uint64_t max_u64(uint64_t left, uint64_t right)
{
    return left > right ? left : right;
}

static inline uint32_t min_u32(uint32_t left, uint32_t right)
{
    return left < right ? left : right;
}

#endif

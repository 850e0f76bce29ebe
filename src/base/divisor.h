/* SPDX-License-Identifier: Apache-2.0
 *
 * divisor.h -- the greatest common divisor.
 *
 * Locality: any thread.
 */
#ifndef BASE_DIVISOR_H
#define BASE_DIVISOR_H

#include <stdint.h>

static inline uint32_t greatest_common_divisor(uint32_t a, uint32_t b)
{
    while (b != 0) {
        uint32_t rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

#endif

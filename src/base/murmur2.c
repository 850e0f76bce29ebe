/* SPDX-License-Identifier: Apache-2.0
 *
 * murmur2.c -- MurmurHash2 by Appleby, with 32 bits and the seed of Java's producer.
 *
 * Locality: any thread.
 */
#include "base/murmur2.h"

#include "base/assert.h"

#include <endian.h>
#include <string.h>

#define SEED 0x9747b28cu
#define MULTIPLIER 0x5bd1e995u
#define WORD_BYTES sizeof(uint32_t)

static uint32_t murmur2(const uint8_t *input, size_t length)
{
    uint32_t hash = SEED ^ (uint32_t)length;
    size_t done = 0;
    for (; length - done >= WORD_BYTES; done += WORD_BYTES) {
        uint32_t word;
        memcpy(&word, input + done, WORD_BYTES);
        word = le32toh(word) * MULTIPLIER;
        hash = hash * MULTIPLIER ^ (word ^ word >> 24) * MULTIPLIER;
    }
    if (done < length) {
        uint32_t rest = 0;
        for (size_t i = length; i > done; i--) {
            rest = rest << 8 | input[i - 1];
        }
        hash = (hash ^ rest) * MULTIPLIER;
    }
    hash = (hash ^ hash >> 13) * MULTIPLIER;
    return hash ^ hash >> 15;
}

int32_t murmur2_partition(const void *key, size_t length, int32_t partition_count)
{
    require(partition_count > 0);
    return (int32_t)(murmur2(key, length) & INT32_MAX) % partition_count;
}

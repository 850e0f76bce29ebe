/* SPDX-License-Identifier: Apache-2.0
 *
 * hash.c -- SipHash by Aumasson and Bernstein, with one round for each word and three at the end.
 *
 * Locality: any thread.  The secret is set before other threads start, and only read after that.
 */
#include "base/hash.h"

#include <endian.h>
#include <string.h>

#define WORD_BYTES sizeof(uint64_t)

/* The names are those of the specification. */
struct sip {
    uint64_t v0, v1, v2, v3;
};

static struct hash_secret installed_secret;

void hash_install(struct hash_secret secret)
{
    installed_secret = secret;
}

static inline uint64_t rotate_left(uint64_t word, int bits)
{
    return word << bits | word >> (64 - bits);
}

static inline void sip_round(struct sip *sip)
{
    sip->v0 += sip->v1;
    sip->v2 += sip->v3;
    sip->v1 = rotate_left(sip->v1, 13) ^ sip->v0;
    sip->v3 = rotate_left(sip->v3, 16) ^ sip->v2;
    sip->v0 = rotate_left(sip->v0, 32) + sip->v3;
    sip->v2 += sip->v1;
    sip->v1 = rotate_left(sip->v1, 17) ^ sip->v2;
    sip->v3 = rotate_left(sip->v3, 21) ^ sip->v0;
    sip->v2 = rotate_left(sip->v2, 32);
}

/* The constants spell "somepseudorandomlygeneratedbytes". */
static inline struct sip sip_begin(struct hash_secret secret)
{
    return (struct sip){
        secret.words[0] ^ 0x736f6d6570736575u, secret.words[1] ^ 0x646f72616e646f6du,
        secret.words[0] ^ 0x6c7967656e657261u, secret.words[1] ^ 0x7465646279746573u};
}

static inline void sip_add(struct sip *sip, uint64_t word)
{
    sip->v3 ^= word;
    sip_round(sip);
    sip->v0 ^= word;
}

/* rest: the input behind its last whole word.  length: of the whole input. */
static inline uint64_t sip_end(struct sip *sip, uint64_t rest, size_t length)
{
    sip_add(sip, rest | (uint64_t)length << 56);
    sip->v2 ^= 0xff;
    sip_round(sip);
    sip_round(sip);
    sip_round(sip);
    return sip->v0 ^ sip->v1 ^ sip->v2 ^ sip->v3;
}

uint64_t hash_with_secret(struct hash_secret secret, const void *bytes, size_t length)
{
    const uint8_t *input = bytes;
    struct sip sip = sip_begin(secret);
    size_t done = 0;
    for (; length - done >= WORD_BYTES; done += WORD_BYTES) {
        uint64_t word;
        memcpy(&word, input + done, WORD_BYTES);
        sip_add(&sip, le64toh(word));
    }
    uint64_t rest = 0;
    for (size_t i = length; i > done; i--) {
        rest = rest << 8 | input[i - 1];
    }
    return sip_end(&sip, rest, length);
}

uint64_t hash_bytes(const void *bytes, size_t length)
{
    return hash_with_secret(installed_secret, bytes, length);
}

uint64_t hash_number(uint64_t number)
{
    struct sip sip = sip_begin(installed_secret);
    sip_add(&sip, number);
    return sip_end(&sip, 0, WORD_BYTES);
}

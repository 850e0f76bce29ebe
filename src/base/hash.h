/* SPDX-License-Identifier: Apache-2.0
 *
 * hash.h -- the hash for tables whose keys clients can choose: SipHash-1-3.
 *
 * Without the secret, a client cannot find names that collide.  Each process has a secret of its
 * own, so a hash is never stored or sent.  Tests and simulations set none, and so repeat exactly.
 *
 * Locality: any thread.
 */
#ifndef BASE_HASH_H
#define BASE_HASH_H

#include <stddef.h>
#include <stdint.h>

/* SipHash's key: its first and its last eight bytes, as little-endian numbers. */
struct hash_secret {
    uint64_t words[2];
};

/* Sets the secret of the process.  Call this before any other thread runs, while all tables are
 * empty. */
void hash_install(struct hash_secret secret);

/* Both use the secret of the process.  A number has the hash of its eight little-endian bytes. */
uint64_t hash_bytes(const void *bytes, size_t length);
uint64_t hash_number(uint64_t number);

uint64_t hash_with_secret(struct hash_secret secret, const void *bytes, size_t length);

#endif

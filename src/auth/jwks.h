/* SPDX-License-Identifier: Apache-2.0
 *
 * jwks.h -- the public keys with which an identity provider signs tokens (RFC 7517).
 *
 * Locality: any thread.  A set never changes, and its reference count is atomic.
 */
#ifndef AUTH_JWKS_H
#define AUTH_JWKS_H

#include <stddef.h>

#define JWKS_BYTES_MAX (256 * 1024)
#define JWKS_KEYS_MAX 64

struct jwks;

/* Returns a set with one reference, or NULL with the cause in error.  The set holds the RSA keys of
 * 2,048 to 8,192 bits and the EC keys that may verify signatures.  The set may be empty. */
struct jwks *jwks_parse(const char *text, size_t length, char *error, size_t error_size);
struct jwks *jwks_reference(struct jwks *keys); /* returns keys; accepts NULL */
void jwks_release(struct jwks *keys);           /* accepts NULL */
size_t jwks_count(const struct jwks *keys);     /* accepts NULL */

enum jwks_verdict {
    JWKS_SIGNED,
    JWKS_ALGORITHM_REFUSED, /* none of RS, PS and ES with 256, 384 or 512 */
    JWKS_KEY_UNKNOWN,
    JWKS_SIGNATURE_WRONG,
};

/* Checks the signature of a token with one key.  algorithm, key_id: from the token's header.  A
 * key_id of NULL names the only key for the algorithm.  Accepts NULL as the empty set. */
enum jwks_verdict jwks_verify(const struct jwks *keys, const char *algorithm, const char *key_id,
                              const char *token, size_t length);

#endif

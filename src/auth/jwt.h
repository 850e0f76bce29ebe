/* SPDX-License-Identifier: Apache-2.0
 *
 * jwt.h -- checks a signed JSON Web Token (RFC 7519) and finds its user.
 *
 * Locality: any thread.
 */
#ifndef AUTH_JWT_H
#define AUTH_JWT_H

#include "auth/jwks.h"
#include "auth/user_name.h"

#include <stdbool.h>
#include <stdint.h>

#define JWT_BYTES_MAX (32 * 1024)
#define JWT_ANY_AUDIENCE "*" /* as the whole of audience: aud may be anything, or missing */

struct jwt_rules {
    const char *issuer;   /* the claim iss; NULL or "": any */
    const char *audience; /* names between commas, of which aud must hold one; NULL or "": a token
                             must have no aud */
    const char *principal_claim;
    int64_t clock_skew_ms;
};

struct jwt_result {
    const char *reason;                 /* the cause of a refusal, a static text; NULL: accepted */
    bool key_is_unknown;                /* the provider may have newer keys */
    char user[USER_NAME_BYTES_MAX + 1]; /* "" unless the signature is right */
    int64_t end_wall_ms;                /* the claim exp plus the skew */
};

/* Returns false when the token is refused.  Takes up to two milliseconds.  keys: NULL refuses every
 * token. */
bool jwt_check(const struct jwks *keys, const struct jwt_rules *rules, int64_t wall_ms,
               const char *token, size_t length, struct jwt_result *result);

#endif

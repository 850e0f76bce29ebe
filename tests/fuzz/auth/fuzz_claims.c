/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_claims.c -- the claims of a token.  No fuzzer finds a signature, so this target replaces
 * jwks_verify() with a function that believes every one.
 *
 * Input: the claims as JSON.
 */
#include "auth/base64.h"
#include "auth/jwt.h"
#include "base/assert.h"
#include "fuzz/fuzz.h"

#include <stdio.h>
#include <string.h>

#define CLAIMS_BYTES_MAX 2048
#define NOW_MS 1000000

enum jwks_verdict jwks_verify(const struct jwks *keys, const char *algorithm, const char *key_id,
                              const char *token, size_t length)
{
    (void)keys;
    (void)algorithm;
    (void)key_id;
    (void)token;
    (void)length;
    return JWKS_SIGNED;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    static const struct jwt_rules rules = {"idp", "other,kafka", "sub", 30000};
    char claims[BASE64_TEXT_SIZE(CLAIMS_BYTES_MAX)];
    char token[sizeof claims + 32];
    base64_encode(data, length < CLAIMS_BYTES_MAX ? length : CLAIMS_BYTES_MAX, claims);
    claims[strcspn(claims, "=")] = '\0';
    for (char *sign = claims; (sign = strpbrk(sign, "+/")) != NULL;) {
        *sign = *sign == '+' ? '-' : '_';
    }
    snprintf(token, sizeof token, "eyJhbGciOiJSUzI1NiJ9.%s.AAAA", claims);
    struct jwt_result result;
    if (jwt_check(NULL, &rules, NOW_MS, token, strlen(token), &result)) {
        ensure(result.user[0] != '\0' && result.end_wall_ms > NOW_MS);
    }
    return 0;
}

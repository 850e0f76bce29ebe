/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_jwks.c -- a key set is taken or refused with a sentence.
 *
 * Input: the set as JSON.
 */
#include "auth/jwks.h"
#include "base/assert.h"
#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    char error[128] = "";
    struct jwks *keys = jwks_parse((const char *)data, length, error, sizeof error);
    ensure((keys == NULL) == (error[0] != '\0') && jwks_count(keys) <= JWKS_KEYS_MAX);
    jwks_release(keys);
    return 0;
}

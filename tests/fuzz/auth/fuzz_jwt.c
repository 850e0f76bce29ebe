/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_jwt.c -- tokens through cjose: only the claims that were signed are accepted.
 *
 * Input: a token.  The private keys were discarded after they had signed the first inputs.
 */
#include "auth/jwt.h"
#include "base/assert.h"
#include "fuzz/fuzz.h"

#include <string.h>

static const char key_set[] =
    "{\"keys\": [{\"kid\": \"r\", \"kty\": \"RSA\", \"n\": "
    "\"zEQyljtgTmIdUod62hUKxS4YCL_VstKRD6_S-VPyTq8Cn0Gx0RHhtDP6Q0s5Ot9jCyHCB1wYZRcu-tz-"
    "fSU3Ib1Y1LQha12p6c1VIp7v-I-QGmDwkR_GeBWk_zi_lSq7DMb5kQoo12k_"
    "ZxXVfOvitINrwtF3KstctGSuMtraKsIHp28xsVKB4IyI0iDSJBT6FZq0f9zquTpt71drVLAtP5hdxH1V8pBQBPFIbOB-"
    "TaF47V0V2XnzbUwfz6BVfYq22XMqyaeNu7oqfjRZRx_2f09NjRFP_up8qn-"
    "pBCjNpaERMtfAfsV2Gp4TYuWryhTQJ4q9w46CILguekvXIR_Z9w\", \"e\": \"AQAB\"}, {\"kid\": \"e\", "
    "\"kty\": \"EC\", \"crv\": \"P-256\", \"x\": \"_gq-byKmh_5F0cVU8hyzjcZZNBbKVEe0FvejXwr-gyE\", "
    "\"y\": \"_idLNnrxY_gN2npkxYBXEoQA6STyYPN5Y6b-kzGblSY\"}]}";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    static const struct jwt_rules rules = {"idp", "kafka", "sub", 0};
    static struct jwks *keys;
    if (keys == NULL) {
        char error[128];
        keys = jwks_parse(key_set, strlen(key_set), error, sizeof error);
        ensure(jwks_count(keys) == 2);
    }
    struct jwt_result result;
    if (jwt_check(keys, &rules, 1000000, (const char *)data, length, &result)) {
        ensure(strcmp(result.user, "ann") == 0 && result.end_wall_ms == 2000000);
    } else {
        ensure(result.reason != NULL && result.user[0] == '\0');
    }
    return 0;
}

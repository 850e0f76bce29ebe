/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_principal_rules.c -- rules are taken or refused with a sentence, and give no empty name.
 *
 * Input: the rules, a newline, a subject.
 */
#include "auth/principal_rules.h"
#include "base/assert.h"
#include "fuzz/fuzz.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    char text[2048] = "";
    char error[256] = "";
    char user[64];
    memcpy(text, data, length < sizeof text ? length : sizeof text - 1);
    char *subject = text;
    struct principal_rules *rules =
        principal_rules_parse(strsep(&subject, "\n"), error, sizeof error);
    ensure((rules == NULL) == (error[0] != '\0'));
    if (rules != NULL && subject != NULL &&
        principal_rules_apply(rules, subject, user, sizeof user)) {
        ensure(user[0] != '\0' && strlen(user) < sizeof user);
    }
    principal_rules_free(rules);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_tokens.c -- the secrets of the admin port.
 *
 * Input: a text, read once as the header Authorization and once as the file of tokens.
 */
#include "auth/http_login.h"
#include "auth/token_list.h"
#include "base/assert.h"
#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    static struct http_login login;
    if (http_login_read(&login, (const char *)data, length)) {
        /* No header adds a field to the message. */
        bool is_plain = login.mechanism == SASL_PLAIN;
        size_t separators = 0;
        ensure(login.message_bytes <= sizeof login.message);
        for (size_t i = 0; i < login.message_bytes; i++) {
            separators += login.message[i] == (is_plain ? '\0' : '\1');
        }
        ensure(separators == (is_plain ? 2 : 3));
    }
    struct token_list list;
    char error[256] = "";
    if (token_list_parse(&list, (const char *)data, length, error, sizeof error)) {
        ensure(!token_list_holds(&list, "", 0));
    } else {
        ensure(list.count == 0 && error[0] != '\0');
    }
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * token_list.c -- see token_list.h.
 */
#include "auth/token_list.h"

#include "auth/byte_order_mark.h"
#include "auth/secret_line.h"
#include "auth/span.h"
#include "base/assert.h"

#include <ctype.h>
#include <openssl/evp.h>
#include <stdio.h>

static void hash_token(const char *token, size_t length, uint8_t *hash)
{
    int done = EVP_Digest(token, length, hash, NULL, EVP_sha256(), NULL);
    ensure(done == 1);
}

bool token_is_well_formed(const char *token, size_t length)
{
    static const char signs[] = {'-', '.', '_', '~', '+', '/', '='};
    for (size_t i = 0; i < length; i++) {
        if (!isalnum((unsigned char)token[i]) && memchr(signs, token[i], sizeof signs) == NULL) {
            return false;
        }
    }
    return length > 0;
}

bool token_list_parse(struct token_list *list, const char *text, size_t length, char *error,
                      size_t error_size)
{
    byte_order_mark_skip(&text, &length);
    struct span rest = {text, length};
    size_t count = 0;
    list->count = 0;
    for (size_t number = 1; rest.length > 0; number++) {
        struct span line;
        span_cut(&rest, '\n', &line);
        if (!secret_line_holds_token(&line.data, &line.length)) {
            continue;
        }
        if (line.length < TOKEN_LIST_TOKEN_BYTES_MIN ||
            !token_is_well_formed(line.data, line.length)) {
            snprintf(error, error_size,
                     "line %zu: a token has at least %d letters, digits or -._~+/=; make one with "
                     "'openssl rand -hex 32'",
                     number, TOKEN_LIST_TOKEN_BYTES_MIN);
            return false;
        }
        if (count == TOKEN_LIST_COUNT_MAX) {
            snprintf(error, error_size, "the file has more than %d tokens", TOKEN_LIST_COUNT_MAX);
            return false;
        }
        hash_token(line.data, line.length, list->hashes[count++]);
    }
    list->count = count;
    return true;
}

bool token_list_holds(const struct token_list *list, const char *token, size_t length)
{
    uint8_t hash[TOKEN_LIST_HASH_BYTES];
    bool is_listed = false;
    hash_token(token, length, hash);
    for (size_t i = 0; i < list->count; i++) {
        is_listed |= CRYPTO_memcmp(list->hashes[i], hash, sizeof hash) == 0;
    }
    return is_listed;
}

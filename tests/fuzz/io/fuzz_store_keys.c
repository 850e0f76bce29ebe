/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_store_keys.c -- credentials are whole and safe in a header, or they are refused.
 *
 * Input: a credentials file, or the XML or JSON of an answer.
 */
#include "base/assert.h"
#include "fuzz/fuzz.h"
#include "io/store_documents.h"

static bool is_word(const char *text)
{
    while (*text > ' ' && *text <= '~') {
        text++;
    }
    return *text == '\0';
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    bool (*const readers[])(const char *, size_t, struct store_keys *) = {
        store_read_keys_file, store_read_keys_xml, store_read_keys_json};
    ensure(store_documents_load() == NULL);
    for (size_t i = 0; i < sizeof readers / sizeof readers[0]; i++) {
        struct store_keys keys;
        if (readers[i]((const char *)data, length, &keys)) {
            ensure(keys.id[0] != '\0' && keys.secret[0] != '\0' && keys.expires_ms >= 0);
            ensure(is_word(keys.id) && is_word(keys.secret) && is_word(keys.token));
        }
    }
    return 0;
}

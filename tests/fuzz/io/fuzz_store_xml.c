/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_store_xml.c -- a list of S3 has only keys of the archive, and an error only plain names.
 *
 * Input: the XML of an answer.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "fuzz/fuzz.h"
#include "io/store_documents.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    ensure(store_documents_load() == NULL);
    struct io_store_page *page = store_read_page((const char *)data, length, "p/");
    for (uint32_t i = 0; page != NULL && i < page->count; i++) {
        const char *key = page->entries[i].key;
        ensure(strlen(key) < IO_STORE_KEY_SIZE && strchr("./", key[0]) == NULL);
        ensure(key[strspn(key, "abcdefghijklmnopqrstuvwxyz0123456789/-_.")] == '\0');
        ensure(strstr(key, "/.") == NULL && strstr(key, "//") == NULL);
    }
    ensure(page == NULL || strlen(page->cursor) < IO_STORE_CURSOR_SIZE);
    memory_free(page);
    struct store_fault fault = store_read_fault((const char *)data, length);
    ensure(strpbrk(fault.code, " \r\n\"=/") == NULL && strpbrk(fault.region, " \r\n\"=/") == NULL);
    return 0;
}

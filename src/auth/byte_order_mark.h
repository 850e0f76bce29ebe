/* SPDX-License-Identifier: Apache-2.0
 *
 * byte_order_mark.h -- skips the mark with which some editors begin a file of UTF-8.
 *
 * Locality: any thread.
 */
#ifndef AUTH_BYTE_ORDER_MARK_H
#define AUTH_BYTE_ORDER_MARK_H

#include <openssl/crypto.h>
#include <string.h>

static inline void byte_order_mark_skip(const char **text, size_t *length)
{
    static const char mark[] = "\xef\xbb\xbf";
    if (*length >= strlen(mark) && CRYPTO_memcmp(*text, mark, strlen(mark)) == 0) {
        *text += strlen(mark);
        *length -= strlen(mark);
    }
}

#endif

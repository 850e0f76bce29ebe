/* SPDX-License-Identifier: Apache-2.0
 *
 * base64.c -- bytes as text.  OpenSSL's decoder skips blanks and counts padding as data, so this
 * file has its own.
 */
#include "auth/base64.h"

#include "base/assert.h"

#include <limits.h>
#include <openssl/evp.h>

char *base64_encode(const uint8_t *bytes, size_t length, char *text)
{
    require(length < INT_MAX / 2);
    EVP_EncodeBlock((unsigned char *)text, bytes, (int)length);
    return text;
}

/* Returns -1 for a character outside the alphabet.  last_two: the digits 62 and 63. */
static int digit_value(char digit, const char *last_two)
{
    if (digit >= 'A' && digit <= 'Z') {
        return digit - 'A';
    }
    if (digit >= 'a' && digit <= 'z') {
        return digit - 'a' + 26;
    }
    if (digit >= '0' && digit <= '9') {
        return digit - '0' + 52;
    }
    if (digit == last_two[0]) {
        return 62;
    }
    return digit == last_two[1] ? 63 : -1;
}

static bool decode(const char *text, size_t text_length, const char *last_two, uint8_t *bytes,
                   size_t capacity, size_t *length)
{
    uint32_t bits = 0;
    uint32_t bit_count = 0;
    *length = 0;
    for (size_t i = 0; i < text_length; i++) {
        int value = digit_value(text[i], last_two);
        if (value < 0) {
            return false;
        }
        bits = bits << 6 | (uint32_t)value;
        bit_count += 6;
        if (bit_count >= 8) {
            if (*length == capacity) {
                return false;
            }
            bit_count -= 8;
            bytes[(*length)++] = (uint8_t)(bits >> bit_count);
            bits &= (1u << bit_count) - 1;
        }
    }
    return bit_count < 6 && bits == 0;
}

bool base64_decode(const char *text, size_t text_length, uint8_t *bytes, size_t capacity,
                   size_t *length)
{
    size_t digits = text_length;
    while (digits > 0 && text_length - digits < 2 && text[digits - 1] == '=') {
        digits--;
    }
    return text_length % 4 == 0 && decode(text, digits, "+/", bytes, capacity, length);
}

bool base64_decode_url(const char *text, size_t text_length, uint8_t *bytes, size_t capacity,
                       size_t *length)
{
    return decode(text, text_length, "-_", bytes, capacity, length);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * escape.c -- see escape.h.
 */
#include "base/escape.h"

#include <stdbool.h>
#include <stdint.h>

static bool is_plain(uint32_t code_point)
{
    bool is_control = code_point < 0x20 || (code_point >= 0x7f && code_point < 0xa0);
    bool breaks_or_turns = (code_point >= 0x2028 && code_point <= 0x202e) ||
                           (code_point >= 0x2066 && code_point <= 0x2069);
    return !is_control && !breaks_or_turns;
}

/* Returns the length of the first character in bytes, or 0 when it is not UTF-8. */
static size_t read_character(const unsigned char *bytes, size_t length, uint32_t *code_point)
{
    static const uint32_t code_point_min[] = {[2] = 0x80, [3] = 0x800, [4] = 0x10000};
    *code_point = bytes[0];
    if (bytes[0] < 0x80) {
        return 1;
    }
    size_t count = bytes[0] >= 0xf0 ? 4 : bytes[0] >= 0xe0 ? 3 : 2;
    if (bytes[0] < 0xc0 || bytes[0] >= 0xf8 || count > length) {
        return 0;
    }
    uint32_t point = bytes[0] & 0x7fu >> count;
    for (size_t i = 1; i < count; i++) {
        if ((bytes[i] & 0xc0) != 0x80) {
            return 0;
        }
        point = point << 6 | (bytes[i] & 0x3fu);
    }
    *code_point = point;
    bool is_outside = (point >= 0xd800 && point <= 0xdfff) || point > 0x10ffff;
    return point >= code_point_min[count] && !is_outside ? count : 0;
}

size_t escape_plain_bytes(const void *text, size_t length)
{
    uint32_t code_point;
    size_t count = read_character(text, length, &code_point);
    return is_plain(code_point) ? count : 0;
}

size_t escape_byte(char escaped[ESCAPE_BYTES_MAX], unsigned char byte)
{
    static const char digits[] = "0123456789abcdef";
    escaped[0] = '\\';
    if (byte == '\n') {
        escaped[1] = 'n';
        return 2;
    }
    escaped[1] = 'x';
    escaped[2] = digits[byte >> 4];
    escaped[3] = digits[byte & 15];
    return 4;
}

void escape_mend_utf8(char *text, size_t length)
{
    for (size_t at = 0; at < length;) {
        uint32_t code_point;
        size_t count = read_character((unsigned char *)text + at, length - at, &code_point);
        if (count == 0) {
            text[at] = '?';
        }
        at += count > 0 ? count : 1;
    }
}

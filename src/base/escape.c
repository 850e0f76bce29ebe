/* SPDX-License-Identifier: Apache-2.0
 *
 * escape.c -- see escape.h.
 */
#include "base/escape.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

static bool is_plain(uint32_t code_point)
{
    bool is_control = code_point < 0x20 || (code_point >= 0x7f && code_point < 0xa0);
    bool breaks_or_turns = (code_point >= 0x2028 && code_point <= 0x202e) ||
                           (code_point >= 0x2066 && code_point <= 0x2069);
    bool is_outside = (code_point >= 0xd800 && code_point <= 0xdfff) || code_point > 0x10ffff;
    return !is_control && !breaks_or_turns && !is_outside;
}

size_t escape_plain_bytes(const void *text, size_t length)
{
    static const uint32_t code_point_min[] = {[2] = 0x80, [3] = 0x800, [4] = 0x10000};
    const unsigned char *bytes = text;
    if (bytes[0] < 0x80) {
        return is_plain(bytes[0]) ? 1 : 0;
    }
    size_t count = bytes[0] >= 0xf0 ? 4 : bytes[0] >= 0xe0 ? 3 : 2;
    if (bytes[0] < 0xc0 || bytes[0] >= 0xf8 || count > length) {
        return 0;
    }
    uint32_t code_point = bytes[0] & 0x7fu >> count;
    for (size_t i = 1; i < count; i++) {
        if ((bytes[i] & 0xc0) != 0x80) {
            return 0;
        }
        code_point = code_point << 6 | (bytes[i] & 0x3fu);
    }
    return code_point >= code_point_min[count] && is_plain(code_point) ? count : 0;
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

void escape_mend_utf8(char *text)
{
    for (const char *end = text + strlen(text); text < end;) {
        size_t length = escape_plain_bytes(text, (size_t)(end - text));
        if (length == 0 && (unsigned char)*text >= 0x80) {
            *text = '?';
        }
        text += length > 0 ? length : 1;
    }
}

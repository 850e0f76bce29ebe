/* SPDX-License-Identifier: Apache-2.0
 *
 * address.c -- see address.h.
 *
 * The text of an address stands in controller records, and every broker must read the same address
 * from it.  So the parser does not depend on the C library.
 */
#include "cluster/address.h"

#include <string.h>

#define IPV4_BYTES 4
#define IPV6_BYTES 16
#define MAPPED_BITS 96 /* before an IPv4 address inside IPv6 */

struct cluster_address cluster_address_from(uint8_t family, const uint8_t *bytes)
{
    static const uint8_t mapped[MAPPED_BITS / 8] = {[10] = 0xff, [11] = 0xff};
    struct cluster_address address = {.family = family};
    if (family == 6 && memcmp(bytes, mapped, sizeof mapped) == 0) {
        address.family = 4;
        bytes += sizeof mapped;
    }
    memcpy(address.bytes, bytes, address.family == 6 ? IPV6_BYTES : IPV4_BYTES);
    return address;
}

/* The take functions remove from the front of the text what they have read. */
static bool take_character(struct wire_string *text, char character)
{
    if (text->length <= 0 || text->data[0] != character) {
        return false;
    }
    text->data++;
    text->length--;
    return true;
}

static int digit_value(char character)
{
    if (character >= '0' && character <= '9') {
        return character - '0';
    }
    int lower = character | ('a' - 'A');
    return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : INT8_MAX;
}

/* Reads up to four digits.  Returns -1 when there are none, or a decimal number has a leading 0:
 * other programs read such a number as octal. */
static int take_number(struct wire_string *text, int base)
{
    int number = 0;
    int32_t count = 0;
    for (; count < 4 && count < text->length && digit_value(text->data[count]) < base; count++) {
        number = number * base + digit_value(text->data[count]);
    }
    if (count == 0 || (base == 10 && count > 1 && text->data[0] == '0')) {
        return -1;
    }
    text->data += count;
    text->length -= count;
    return number;
}

static bool parse_ipv4(uint8_t *bytes, struct wire_string text)
{
    for (size_t i = 0; i < IPV4_BYTES; i++) {
        int number = i == 0 || take_character(&text, '.') ? take_number(&text, 10) : -1;
        if (number < 0 || number > UINT8_MAX) {
            return false;
        }
        bytes[i] = (uint8_t)number;
    }
    return text.length == 0;
}

/* Parses groups with single colons between them.  Returns the number of bytes, or -1. */
static int parse_groups(uint8_t bytes[IPV6_BYTES], struct wire_string text, bool may_end_in_ipv4)
{
    int count = 0;
    while (text.length > 0) {
        if (count == IPV6_BYTES || (count > 0 && !take_character(&text, ':'))) {
            return -1;
        }
        if (may_end_in_ipv4 && count + IPV4_BYTES <= IPV6_BYTES &&
            parse_ipv4(&bytes[count], text)) {
            return count + IPV4_BYTES;
        }
        int group = take_number(&text, 16);
        if (group < 0) {
            return -1;
        }
        bytes[count++] = (uint8_t)(group >> 8);
        bytes[count++] = (uint8_t)group;
    }
    return count;
}

static bool parse_ipv6(uint8_t bytes[IPV6_BYTES], struct wire_string text)
{
    int32_t gap = 0;
    while (gap + 1 < text.length && (text.data[gap] != ':' || text.data[gap + 1] != ':')) {
        gap++;
    }
    if (gap + 1 >= text.length) {
        return parse_groups(bytes, text, true) == IPV6_BYTES;
    }
    uint8_t tail[IPV6_BYTES];
    memset(bytes, 0, IPV6_BYTES);
    int before = parse_groups(bytes, (struct wire_string){text.data, gap}, false);
    int after =
        parse_groups(tail, (struct wire_string){text.data + gap + 2, text.length - gap - 2}, true);
    if (before < 0 || after < 0 || before + after >= IPV6_BYTES) {
        return false;
    }
    memcpy(&bytes[IPV6_BYTES - after], tail, (size_t)after);
    return true;
}

bool cluster_address_parse(struct cluster_address *address, struct wire_string text)
{
    uint8_t bytes[IPV6_BYTES] = {0};
    bool is_ipv4 = parse_ipv4(bytes, text);
    if (!is_ipv4 && !parse_ipv6(bytes, text)) {
        return false;
    }
    *address = cluster_address_from(is_ipv4 ? 4 : 6, bytes);
    return true;
}

bool cluster_block_parse(struct cluster_block *block, struct wire_string text)
{
    struct cluster_address address;
    int32_t length = 0;
    while (length < text.length && text.data[length] != '/') {
        length++;
    }
    if (length == 0 || !cluster_address_parse(&address, (struct wire_string){text.data, length})) {
        return false;
    }
    int bits_max = 8 * (address.family == 4 ? IPV4_BYTES : IPV6_BYTES);
    int bits = bits_max;
    struct wire_string rest = {text.data + length, text.length - length};
    if (take_character(&rest, '/')) {
        bool is_mapped = address.family == 4 && memchr(text.data, ':', (size_t)length) != NULL;
        bits = take_number(&rest, 10) - (is_mapped ? MAPPED_BITS : 0);
    }
    if (bits < 0 || bits > bits_max || rest.length > 0) {
        return false;
    }
    *block = (struct cluster_block){.address = address, .prefix_bits = (uint8_t)bits};
    return true;
}

bool cluster_block_contains(const struct cluster_block *block,
                            const struct cluster_address *address)
{
    size_t whole = block->prefix_bits / 8;
    int rest = block->prefix_bits % 8;
    return address->family != 0 && address->family == block->address.family &&
           memcmp(address->bytes, block->address.bytes, whole) == 0 &&
           (rest == 0 || (address->bytes[whole] ^ block->address.bytes[whole]) >> (8 - rest) == 0);
}

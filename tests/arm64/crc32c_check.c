/* SPDX-License-Identifier: Apache-2.0
 *
 * crc32c_check.c -- compares the checksum on ARM64 with its definition; tools/run_arm64 runs this.
 *
 * With the argument "tables" it checks the choice for a processor without the instruction.
 */
#include "base/crc32c.h"

#include <stdio.h>
#include <string.h>
#include <sys/auxv.h>

#define LENGTH_MAX 600
#define ALIGNMENTS 8

typedef uint32_t (*crc32c_function)(uint32_t crc, const void *data, size_t length);

crc32c_function crc32c_choose(uint64_t capabilities);

static uint32_t add_by_definition(uint32_t crc, uint8_t byte)
{
    crc = ~crc ^ byte;
    for (int bit = 0; bit < 8; bit++) {
        crc = crc >> 1 ^ ((crc & 1) != 0 ? 0x82f63b78u : 0);
    }
    return ~crc;
}

int main(int count, char **arguments)
{
    crc32c_function checksum = crc32c;
    if (count > 1 && strcmp(arguments[1], "tables") == 0) {
        checksum = crc32c_choose(getauxval(AT_HWCAP) & ~(uint64_t)HWCAP_CRC32);
    }
    uint8_t noise[LENGTH_MAX + ALIGNMENTS];
    for (uint32_t i = 0; i < sizeof noise; i++) {
        noise[i] = (uint8_t)add_by_definition(i, 1);
    }
    int wrong = checksum(0, "123456789", 9) != 0xe3069283;
    for (uint32_t start = 0; start < ALIGNMENTS; start++) {
        uint32_t expected = start;
        for (size_t length = 0; length <= LENGTH_MAX; length++) {
            wrong += checksum(start, noise + start, length) != expected;
            expected = add_by_definition(expected, noise[start + length]);
        }
    }
    if (wrong > 0) {
        printf("%d checksums are wrong\n", wrong);
    }
    return wrong > 0;
}

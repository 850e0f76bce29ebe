/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_wal.c -- reads a generation and a state of the write-ahead stream from arbitrary bytes.
 *
 * The input is read as it is, and again as the body of two records with right checksums, whose
 * heads the first bytes choose.  The reader refuses the file or returns extents that lie inside it.
 */
#include "base/assert.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "fuzz/fuzz.h"
#include "log/wal/wal_format.h"

#include <string.h>

#define SALT 7
#define GENERATION 3
#define CHOICES 4 /* bytes that choose one head */

static void read_generation(const uint8_t *data, size_t length)
{
    struct wal_generation generation;
    if (wal_generation_read(data, length, SALT, GENERATION, &generation) == NULL) {
        const uint8_t *end = data;
        for (size_t i = 0; i < generation.extent_count; i++) {
            ensure(generation.extents[i].data >= end);
            end = generation.extents[i].data + generation.extents[i].length_bytes;
        }
        ensure(end <= data + length && end <= data + generation.length_bytes);
    }
    memory_free(generation.extents);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    struct wal_state state;
    ensure(!wal_state_decode(data, length, &state) || state.slot < 2);
    read_generation(data, length);
    if (length < 2 * CHOICES || length > WAL_FILE_BYTES_MAX / 4) {
        return 0;
    }
    const uint8_t *body = data + 2 * CHOICES;
    uint32_t body_bytes = (uint32_t)length - 2 * CHOICES;
    uint32_t record_bytes = wal_whole_blocks(WAL_HEAD_BYTES + body_bytes);
    size_t file_bytes = (size_t)record_bytes + WAL_HEAD_BYTES + body_bytes;
    uint8_t *file = memory_allocate_zeroed(file_bytes);
    for (uint32_t i = 0; i < 2; i++, data += CHOICES) {
        const struct wal_head head = {
            .salt = SALT,
            .generation = GENERATION ^ data[0],
            .position = i * record_bytes,
            .length_bytes = (WAL_HEAD_BYTES + body_bytes) ^ data[1],
            .extent_count = (uint32_t)(int8_t)data[2],
            .body_crc = crc32c(0, body, body_bytes),
            .file_bytes = data[3] * WAL_BLOCK_BYTES,
        };
        wal_head_encode(file + head.position, &head);
        memcpy(file + head.position + WAL_HEAD_BYTES, body, body_bytes);
    }
    read_generation(file, file_bytes);
    memory_free(file);
    return 0;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * recycled_file.c -- see recycled_file.h.
 */
#include "log/recycling/recycled_file.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "log/bytes.h"
#include "log/torn.h"
#include "log/window.h"
#include "wire/cursor.h"

#include <errno.h>
#include <string.h>

#define WRITE_START_AT 20
#define SEARCH_BYTES (128u << 10)

void recycled_mark_encode(uint8_t bytes[RECYCLED_MARK_BYTES], uint64_t base_offset,
                          uint32_t position, uint32_t write_start)
{
    uint8_t *at = put_uint64(put_uint64(bytes, RECYCLED_MAGIC), base_offset);
    at = put_uint32(put_uint32(put_uint32(at, position), write_start), 0);
    put_uint32(at, crc32c(0, bytes, (size_t)(at - bytes)));
}

static bool mark_decode(const uint8_t *bytes, uint64_t base_offset, uint64_t position,
                        uint32_t *write_start)
{
    if (bytes[0] != (uint8_t)(RECYCLED_MAGIC >> 56)) {
        return false;
    }
    uint8_t expected[RECYCLED_MARK_BYTES];
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, bytes + WRITE_START_AT, sizeof *write_start, NULL);
    *write_start = wire_read_uint32(&cursor);
    recycled_mark_encode(expected, base_offset, (uint32_t)position, *write_start);
    return memcmp(bytes, expected, sizeof expected) == 0;
}

int recycled_file_prepare(const char *path, uint32_t size_bytes)
{
    require(size_bytes > RECYCLED_MARK_BYTES);
    uint8_t footer[RECYCLED_MARK_BYTES];
    uint32_t position = size_bytes - RECYCLED_MARK_BYTES;
    struct io_file *file = NULL;
    recycled_mark_encode(footer, 0, position, RECYCLED_FORMAT_VERSION);
    int result = io_file_open(&file, path, IO_OPEN_CREATE);
    result = result < 0 ? result : io_file_truncate(file, size_bytes);
    result = result < 0 ? result : io_file_write(file, position, footer, sizeof footer);
    result = result < 0 ? result : io_file_sync(file);
    io_file_release(file);
    return result;
}

/* Looks for the first mark from *position to `to`.  Returns 1 and moves there, 0, or a negative
 * errno. */
static int find_mark(struct log_window *window, uint64_t base_offset, uint64_t *position,
                     uint64_t to, uint32_t *write_start)
{
    uint64_t last = window->file_size - RECYCLED_MARK_BYTES;
    uint64_t end = (to < last ? to : last) + 1;
    for (uint64_t from = *position; from < end; from += SEARCH_BYTES) {
        size_t count = end - from < SEARCH_BYTES ? (size_t)(end - from) : SEARCH_BYTES;
        const uint8_t *data;
        int result = log_window_show(window, from, count - 1 + RECYCLED_MARK_BYTES, &data);
        if (result != 0) {
            return result;
        }
        for (size_t i = 0; i < count; i++) {
            if (mark_decode(data + i, base_offset, from + i, write_start)) {
                *position = from + i;
                return 1;
            }
        }
    }
    return 0;
}

/* Moves behind the batches that continue an offset; all old ones have lower offsets.  Returns 1
 * when an end mark follows them, 0, or a negative errno. */
static int skip_batches(struct log_window *window, uint64_t base_offset, uint64_t *position,
                        uint64_t offset)
{
    struct wire_batch head;
    int result;
    while ((result = log_window_check_batch(window, *position, &head)) == 1 &&
           (uint64_t)head.base_offset == offset) {
        *position += head.total_bytes;
        offset = log_scan_end_offset(&head);
    }
    uint32_t write_start;
    return result < 0 ? result : find_mark(window, base_offset, position, *position, &write_start);
}

/* Returns as skip_batches() does.  A write begins only when the one before is durable, so a mark
 * tells whether the bad place lies in the last write. */
static int find_end(struct log_window *window, uint64_t base_offset, uint64_t *end, uint64_t offset)
{
    uint64_t from = *end;
    int result = skip_batches(window, base_offset, end, offset);
    if (result == 0 && *end == from && from > 0) {
        *end = 0; /* the file may be an older copy, which never reached the checkpoint */
        result = skip_batches(window, base_offset, end, base_offset);
    }
    if (result != 0) {
        return result;
    }
    uint64_t position = *end;
    uint32_t write_start = 0;
    result = find_mark(window, base_offset, &position, from + RECYCLED_REACH_BYTES, &write_start);
    if (result != 1) {
        return result;
    }
    return write_start > *end ? -EBADMSG : 0;
}

int recycled_file_find_end(struct log_segment *segment, const struct log_checkpoint *checkpoint,
                           uint64_t *file_size)
{
    bool is_checkpointed =
        checkpoint->sequence > 0 && checkpoint->segment_base == segment->base_offset;
    bool is_before = checkpoint->sequence > 0 && checkpoint->segment_base > segment->base_offset;
    uint64_t end = is_checkpointed ? checkpoint->position : 0;
    if (is_before || segment->base_offset == 0 || *file_size <= end + RECYCLED_MARK_BYTES) {
        return 0;
    }
    struct log_window window;
    log_window_init(&window, segment->file, *file_size);
    uint64_t footer = *file_size - RECYCLED_MARK_BYTES;
    uint32_t version = 0;
    int result = find_mark(&window, 0, &footer, footer, &version);
    if (result == 1 && version == RECYCLED_FORMAT_VERSION) {
        result = find_end(&window, segment->base_offset, &end,
                          is_checkpointed ? checkpoint->offset : segment->base_offset);
        if (end <= footer) { /* or else a client's batch only ends like a footer */
            segment->recycled = (struct log_recycled){.footer_position = (uint32_t)footer,
                                                      .mark_position = (uint32_t)end,
                                                      .is_torn = result == 0 && end > 0};
            *file_size = end;
        }
    }
    log_window_free(&window);
    return result < 0 ? result : 0;
}

/* An interrupted cut may take only the footer.  The zeros then show an ordinary torn write. */
int recycled_file_seal(struct log_segment *segment)
{
    static const uint8_t zeros[2 * TORN_SECTOR_BYTES];
    const struct log_recycled recycled = segment->recycled;
    if (!log_segment_is_recycled(segment)) {
        return 0;
    }
    size_t room = recycled.footer_position - recycled.mark_position;
    segment->recycled = (struct log_recycled){0};
    int result = io_file_write(segment->file, recycled.mark_position, zeros,
                               room < sizeof zeros ? room : sizeof zeros);
    result = result < 0 ? result : io_file_sync(segment->file);
    result = result < 0 ? result : io_file_truncate(segment->file, recycled.mark_position);
    (void)io_file_set_modified_ms(segment->file, segment->modified_ms);
    return result < 0 ? result : io_file_sync(segment->file);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * window.c -- see window.h.
 */
#include "log/window.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "log/scan.h"

#include <errno.h>

#define WINDOW_BYTES ((size_t)256 << 10)

static uint64_t round_down(uint64_t value)
{
    return value / IO_MEDIUM_ALIGNMENT * IO_MEDIUM_ALIGNMENT;
}

static size_t round_up(uint64_t value)
{
    return (size_t)round_down(value + IO_MEDIUM_ALIGNMENT - 1);
}

void log_window_init(struct log_window *window, const struct io_file *file, uint64_t file_size)
{
    require(file != NULL || file_size == 0);
    *window = (struct log_window){.file = file, .file_size = file_size};
}

void log_window_free(struct log_window *window)
{
    memory_free(window->memory);
    window->memory = NULL;
}

void log_window_forget(struct log_window *window)
{
    window->length = 0;
}

static void make_room(struct log_window *window, size_t wanted)
{
    if (wanted <= window->capacity) {
        return;
    }
    memory_free(window->memory);
    window->memory = memory_allocate(wanted + IO_MEDIUM_ALIGNMENT);
    window->data = (uint8_t *)(uintptr_t)round_up((uintptr_t)window->memory);
    window->capacity = wanted;
}

/* Reads the range [position, position + length), and as much after it as fits. */
static int fill(struct log_window *window, uint64_t position, size_t length)
{
    uint64_t from = round_down(position);
    size_t wanted = round_up(position + length - from);
    size_t left = round_up(window->file_size - from);
    size_t usual = left < WINDOW_BYTES ? left : WINDOW_BYTES;
    make_room(window, wanted > usual ? wanted : usual);
    ensure(window->capacity >= wanted);
    size_t count = left < window->capacity ? left : window->capacity;
    size_t done = 0;
    window->length = 0;
    int result = io_file_read(window->file, from, window->data, count, &done);
    if (result != 0) {
        return result;
    }
    window->position = from;
    window->length = done < window->file_size - from ? done : (size_t)(window->file_size - from);
    return from + window->length < position + length ? -EIO : 0;
}

int log_window_show(struct log_window *window, uint64_t position, size_t length,
                    const uint8_t **data)
{
    require(position + length <= window->file_size);
    bool shows =
        position >= window->position && position + length <= window->position + window->length;
    int result = shows ? 0 : fill(window, position, length);
    if (result == 0) {
        *data = window->data + (position - window->position);
    }
    ensure(result != 0 || position - window->position + length <= window->length);
    return result;
}

/* Returns 1 when a plausible head stands at position, else 0 or a negative errno. */
static int read_head(struct log_window *window, uint64_t position, struct wire_batch *head)
{
    require(position <= window->file_size);
    uint64_t left = window->file_size - position;
    const uint8_t *data;
    if (left < WIRE_BATCH_HEAD_BYTES) {
        return 0;
    }
    int result = log_window_show(window, position, WIRE_BATCH_HEAD_BYTES, &data);
    if (result != 0) {
        return result;
    }
    return wire_batch_read(head, data, WIRE_BATCH_HEAD_BYTES) && log_scan_is_plausible(head, left);
}

int log_window_check_batch(struct log_window *window, uint64_t position, struct wire_batch *head)
{
    int result = read_head(window, position, head);
    if (result != 1) {
        return result;
    }
    head->data = NULL;
    uint32_t crc = 0;
    uint64_t end = position + head->total_bytes;
    for (uint64_t at = position + WIRE_BATCH_CRC_FROM; at < end;) {
        const uint8_t *data;
        result = log_window_show(window, at, 1, &data);
        if (result != 0) {
            return result;
        }
        uint64_t shown_end = window->position + window->length;
        size_t length = (size_t)((shown_end < end ? shown_end : end) - at);
        crc = crc32c(crc, data, length);
        at += length;
    }
    return crc == head->crc;
}

int log_window_batch(struct log_window *window, uint64_t position, struct wire_batch *head)
{
    const uint8_t *data;
    int result = read_head(window, position, head);
    if (result != 1) {
        return result;
    }
    result = log_window_show(window, position, head->total_bytes, &data);
    if (result != 0) {
        return result;
    }
    return wire_batch_read(head, data, head->total_bytes) && wire_batch_crc_matches(head) ? 1 : 0;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * fetch_shape.c -- keeps from consumers the empty batches that their clients cannot read.
 *
 * Kafka allows batches without records in a fetch response, but has few of them.  kafka-go panics
 * at two in a row.  librdkafka takes a response with nothing else for a sign that its fetch size is
 * too small, doubles it ten times and then reports an error.  A response therefore begins with a
 * record and has no two empty batches in a row.  When no record follows, it is one empty batch.
 *
 * A response is narrowed without a copy, unless little would be left: then its beginning is copied,
 * with one filler for each run of empty batches.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "log/fetched.h"
#include "log/scan.h"

#include <errno.h>
#include <string.h>

#define COPY_BYTES_MAX (256u << 10)

/* The part of fetched batches that a consumer can read as it is.  Positions count from the first
 * fetched byte. */
struct stretch {
    uint64_t begin; /* position of the first batch with records, or else of the last batch */
    uint64_t end;   /* position after the last batch, or of the second empty one in a row */
    uint64_t end_offset;
    bool has_records;
    bool ends_empty;
};

/* ---- Finding the stretch ---- */

/* Adds the next batch.  Returns false when the stretch ends before it. */
static bool extend(struct stretch *stretch, const struct wire_batch *head)
{
    bool is_empty = head->record_count == 0;
    if (!stretch->has_records) {
        stretch->begin = stretch->end;
        stretch->has_records = !is_empty;
    } else if (is_empty && stretch->ends_empty) {
        return false;
    }
    stretch->end += head->total_bytes;
    stretch->end_offset = log_scan_end_offset(head);
    stretch->ends_empty = is_empty;
    return true;
}

static int find_in_file(const struct log_fetched *fetched, struct stretch *stretch)
{
    struct log_scan scan;
    struct wire_batch head;
    log_scan_init(&scan, fetched->file, fetched->position,
                  fetched->position + fetched->length_bytes, false);
    int result = log_scan_head(&scan, &head);
    while (result == 0 && extend(stretch, &head)) {
        log_scan_skip(&scan, &head);
        result = log_scan_head(&scan, &head);
    }
    return result == -ENODATA ? 0 : result;
}

static int find_stretch(const struct log_fetched *fetched, struct stretch *stretch)
{
    *stretch = (struct stretch){0};
    if (fetched->file != NULL) {
        return find_in_file(fetched, stretch);
    }
    for (uint32_t i = 0; i < fetched->slice_count; i++) {
        const struct buf_slice *slice = &fetched->slices[i];
        struct wire_batch head;
        for (size_t at = 0; wire_batch_read(&head, slice->data + at, slice->length_bytes - at);
             at += head.total_bytes) {
            if (!extend(stretch, &head)) {
                return 0;
            }
        }
    }
    return 0;
}

/* ---- Shaping the response ---- */

/* Keeps the bytes [begin, end) of the fetched ones. */
static void narrow(struct log_fetched *fetched, uint64_t begin, uint64_t end)
{
    require(begin < end && end <= fetched->length_bytes);
    uint32_t kept = 0;
    uint64_t position = 0;
    for (uint32_t i = 0; i < fetched->slice_count; i++) {
        struct buf_slice slice = fetched->slices[i];
        uint64_t from = position > begin ? position : begin;
        uint64_t to = position + slice.length_bytes < end ? position + slice.length_bytes : end;
        if (from < to) {
            fetched->slices[kept++] =
                (struct buf_slice){slice.buf, slice.data + (from - position), (size_t)(to - from)};
        } else {
            buf_release(slice.buf);
        }
        position += slice.length_bytes;
    }
    fetched->slice_count = kept;
    fetched->position += fetched->file != NULL ? begin : 0;
    fetched->length_bytes = end - begin;
}

static int copy_out(const struct log_fetched *fetched, uint8_t *bytes)
{
    size_t done = 0;
    int result = fetched->file != NULL ? io_file_read(fetched->file, fetched->position, bytes,
                                                      (size_t)fetched->length_bytes, &done)
                                       : 0;
    for (uint32_t i = 0; i < fetched->slice_count; i++) {
        memcpy(bytes + done, fetched->slices[i].data, fetched->slices[i].length_bytes);
        done += fetched->slices[i].length_bytes;
    }
    return result == 0 && done < fetched->length_bytes ? -EBADMSG : result;
}

/* Overwrites an empty batch with a filler that also covers the next empty batch, in the term of
 * that one.  Returns false when a batch cannot have so many offsets. */
static bool join(uint8_t *empty, const struct wire_batch *next)
{
    struct wire_batch head;
    bool is_batch = wire_batch_read(&head, empty, WIRE_BATCH_HEAD_BYTES);
    ensure(is_batch);
    int64_t delta = (int64_t)log_scan_end_offset(next) - 1 - head.base_offset;
    if (delta > INT32_MAX || head.total_bytes != WIRE_BATCH_HEAD_BYTES) {
        return false;
    }
    struct buf *filler = wire_batch_filler(head.base_offset, (int32_t)delta, next->leader_epoch);
    memcpy(empty, filler->data, WIRE_BATCH_HEAD_BYTES);
    buf_release(filler);
    return true;
}

/* Turns each run of empty batches into one filler, and drops a last batch that is not whole.
 * Returns the new length. */
static size_t squeeze(uint8_t *bytes, size_t length, uint64_t *end_offset)
{
    size_t kept = 0;
    uint8_t *empty = NULL; /* the last kept batch, if it is empty */
    struct wire_batch head;
    for (size_t at = 0;
         wire_batch_read(&head, bytes + at, length - at) && head.total_bytes <= length - at;
         at += head.total_bytes) {
        if (head.record_count > 0 || empty == NULL) {
            memmove(bytes + kept, bytes + at, head.total_bytes);
            empty = head.record_count == 0 ? bytes + kept : NULL;
            kept += head.total_bytes;
        } else if (!join(empty, &head)) {
            break;
        }
        *end_offset = log_scan_end_offset(&head);
    }
    return kept;
}

static int replace_by_copy(struct log_fetched *fetched)
{
    size_t length = (size_t)fetched->length_bytes;
    uint8_t *bytes = memory_allocate(length);
    int result = copy_out(fetched, bytes);
    if (result == 0) {
        length = squeeze(bytes, length, &fetched->end_offset);
        struct buf *buf = buf_new(length);
        memcpy(buf->data, bytes, length);
        buf->length_bytes = length;
        log_fetched_release(fetched);
        fetched->slices[fetched->slice_count++] = (struct buf_slice){buf, buf->data, length};
        fetched->position = 0;
        fetched->length_bytes = length;
    }
    memory_free(bytes);
    return result;
}

int log_fetched_shape(struct log_fetched *fetched, bool *has_records)
{
    struct stretch stretch;
    int result = find_stretch(fetched, &stretch);
    uint64_t length = fetched->length_bytes;
    uint64_t copy_end = stretch.begin + COPY_BYTES_MAX;
    if (result == 0 && (stretch.end == length || stretch.end >= copy_end)) {
        narrow(fetched, stretch.begin, stretch.end);
        fetched->end_offset = stretch.end_offset;
    } else if (result == 0) {
        narrow(fetched, stretch.begin, copy_end < length ? copy_end : length);
        result = replace_by_copy(fetched);
    }
    if (result != 0) {
        log_fetched_release(fetched);
    }
    *has_records = stretch.has_records;
    return result;
}

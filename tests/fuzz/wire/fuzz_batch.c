/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_batch.c -- record batches: the check of a whole batch, and reading its records in every
 * compression.  The checksum is fixed first, since no mutation would ever find a right one.
 */
#include "base/assert.h"
#include "base/buf.h"
#include "fuzz/fuzz.h"
#include "unit/wire/batches.h"
#include "wire/record_summary.h"

#include <string.h>

#define OUTPUT_BYTES_MAX (1u << 20) /* small, so that bombs cost little time */

/* Reads all records; whether there was no error. */
static bool read_records(const struct wire_batch *batch)
{
    struct wire_record_reader *reader = wire_record_reader_open(batch, OUTPUT_BYTES_MAX);
    struct wire_record record;
    int32_t count = 0;
    while (wire_record_reader_next(reader, &record)) {
        ensure(record.offset_delta >= count && record.offset_delta <= batch->last_offset_delta);
        ensure(record.key.length >= -1 && record.value.length >= -1);
        count++;
    }
    ensure(count <= batch->record_count || batch->record_count < 0);
    const bool whole = wire_record_reader_error(reader) == NULL;
    wire_record_reader_close(reader);
    return whole;
}

/* Compresses the batch again, and checks that the result is valid. */
static void recompress(const struct wire_batch *batch, enum wire_compression compression)
{
    const char *reason = NULL;
    if (wire_batch_compression(batch) == (int)compression) {
        return;
    }
    struct buf *packed =
        wire_batch_recompress(batch, compression, 1, OUTPUT_BYTES_MAX, &(size_t){0}, &reason);
    ensure(packed == NULL || reason == NULL);
    if (packed != NULL) {
        struct wire_batch again;
        enum wire_error error =
            wire_batch_validate(&again, packed->data, packed->length_bytes, &reason);
        ensure(error == WIRE_ERROR_NONE && again.record_count == batch->record_count);
        buf_release(packed);
    }
}

/* The quick walk over a valid, uncompressed batch gives the same summary as the reader. */
static void compare_summaries(const struct wire_batch *batch)
{
    for (uint32_t wanted = 0; wanted <= 3; wanted++) {
        struct wire_schema_ids quick[] = {{.is_wanted = wanted % 2}, {.is_wanted = wanted / 2}};
        struct wire_schema_ids slow[] = {quick[0], quick[1]};
        struct wire_batch again;
        struct wire_record_summary walked = wire_record_summary_new(wanted > 0 ? quick : NULL);
        struct wire_record_summary read = wire_record_summary_new(slow);
        const char *reason = NULL;
        ensure(wire_batch_validate_with_summary(&again, batch->data, batch->total_bytes, &walked,
                                                &reason) == WIRE_ERROR_NONE);
        ensure(wire_batch_summarize(batch, 0, &read, &reason) == WIRE_ERROR_NONE);
        ensure(walked.record_count == read.record_count &&
               walked.has_null_key == read.has_null_key);
        ensure(wire_batch_is_log_append_time(batch) ||
               (walked.earliest_ms == read.earliest_ms && walked.latest_ms == read.latest_ms));
        ensure(memcmp(quick, slow, sizeof quick) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    struct wire_batch batch;
    const char *reason = NULL;
    enum wire_error error = wire_batch_validate(&batch, data, length, &reason);
    ensure((error == WIRE_ERROR_NONE) == (reason == NULL));
    error = wire_batch_validate_stored(&batch, data, length, &reason);
    ensure((error == WIRE_ERROR_NONE) == (reason == NULL));
    if (!wire_batch_read(&batch, data, length)) {
        return 0;
    }
    read_records(&batch);

    struct buf *fixed = buf_new(length);
    memcpy(fixed->data, data, length);
    fixed->length_bytes = length;
    batch_put(fixed, 8, 4, (int64_t)(length - WIRE_BATCH_PREFIX_BYTES));
    error = wire_batch_validate(&batch, fixed->data, length, &reason);
    const bool plain = wire_batch_compression(&batch) == WIRE_COMPRESSION_NONE;
    if (error == WIRE_ERROR_NONE) {
        const bool whole = read_records(&batch);
        ensure(whole || !plain);
        if (plain) {
            compare_summaries(&batch);
        }
        recompress(&batch, WIRE_COMPRESSION_NONE);
        recompress(&batch, WIRE_COMPRESSION_LZ4);
    }
    const enum wire_error stored = wire_batch_validate_stored(&batch, fixed->data, length, &reason);
    ensure(stored == WIRE_ERROR_NONE || error != WIRE_ERROR_NONE);
    if (stored == WIRE_ERROR_NONE) {
        ensure(batch.last_offset_delta >= 0 &&
               (batch.producer_id < 0 || batch.producer_epoch >= 0));
        ensure(!plain || read_records(&batch));
    }
    ensure(wire_batch_read(&batch, fixed->data, length));
    struct buf *renumbered = wire_batch_renumber(&batch);
    ensure(renumbered == NULL || (stored != WIRE_ERROR_NONE && read_records(&batch)));
    buf_release(renumbered);
    buf_release(fixed);
    return 0;
}

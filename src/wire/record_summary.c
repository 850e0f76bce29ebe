/* SPDX-License-Identifier: Apache-2.0
 *
 * record_summary.c -- sums up decoded records, and corrects a header by the result.  record.c has
 * the quicker walk over uncompressed records.
 */
#include "wire/record_summary.h"

#include "base/big_endian.h"
#include "wire/batch_head.h"

void wire_record_summary_add(struct wire_record_summary *summary, const struct wire_record *record)
{
    summary->record_count++;
    if (record->timestamp_ms == WIRE_NO_TIMESTAMP) {
        summary->has_undated = true;
    } else if (record->timestamp_ms < summary->earliest_ms) {
        summary->earliest_ms = record->timestamp_ms;
    }
    if (record->timestamp_ms > summary->latest_ms) {
        summary->latest_ms = record->timestamp_ms;
    }
    summary->has_null_key = summary->has_null_key || record->key.length < 0;
    if (summary->ids != NULL) {
        wire_schema_ids_note(summary->ids, record);
    }
}

enum wire_error wire_batch_summarize(const struct wire_batch *batch, size_t unpacked_bytes_max,
                                     struct wire_record_summary *summary, const char **reason)
{
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(batch, unpacked_bytes_max);
    while (wire_record_reader_next(reader, &record)) {
        wire_record_summary_add(summary, &record);
        if ((size_t)record.encoded.length > summary->largest_record_bytes) {
            summary->largest_record_bytes = (size_t)record.encoded.length;
        }
    }
    summary->unpacked_bytes += wire_record_reader_bytes(reader);
    *reason = wire_record_reader_error(reader);
    bool is_too_large = wire_record_reader_at_limit(reader);
    wire_record_reader_close(reader);
    if (*reason == NULL) {
        return WIRE_ERROR_NONE;
    }
    return is_too_large ? WIRE_ERROR_MESSAGE_TOO_LARGE : WIRE_ERROR_INVALID_RECORD;
}

void wire_batch_correct_time(struct wire_batch *batch, uint8_t *data,
                             const struct wire_record_summary *summary, int64_t now_ms)
{
    bool is_mixed = summary->has_undated && summary->latest_ms > WIRE_NO_TIMESTAMP;
    int64_t latest_ms = is_mixed && now_ms > summary->latest_ms ? now_ms : summary->latest_ms;
    if (summary->record_count == 0 || wire_batch_is_log_append_time(batch) ||
        batch->max_timestamp == latest_ms) {
        return;
    }
    big_endian_put(data + PLACE_MAX_TIMESTAMP, (uint64_t)latest_ms, 8);
    wire_batch_write_crc(data, batch->total_bytes);
    (void)wire_batch_read(batch, data, batch->total_bytes);
}

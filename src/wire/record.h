/* SPDX-License-Identifier: Apache-2.0
 *
 * record.h -- reads one record of a batch, for the check of a whole batch and for the reader that
 * decompresses.
 *
 * Private: others use wire/batch.h.
 *
 * Locality: plain data.
 */
#ifndef WIRE_RECORD_H
#define WIRE_RECORD_H

#include "wire/record_summary.h"

/* Length, attributes, timestamp, offset, key, value and header count, of one byte each. */
#define WIRE_RECORD_BYTES_MIN 7

/* Limit for the number of records per byte of compressed input.  Each record has its own offset,
 * which does not compress away: the smallest records, all alike, reach 1.7 per byte with zstd. */
#define WIRE_RECORDS_A_BYTE_MAX 64

/* Reads the record that fills the rest of the cursor, without its length field.  Checks that its
 * parts fill it exactly and that its offset lies in the batch.  Returns false with cursor->error
 * set otherwise. */
bool wire_record_read(struct wire_record *record, const struct wire_batch *batch,
                      struct wire_cursor *cursor);

/* Steps over the records at the cursor as long as they are valid, have the offsets first, first + 1
 * and so on below end, and adds them to the summary.  Stops early at a record with a number of more
 * than four bytes, a negative timestamp, or a schema id that is not the first of the summary.
 * Returns the offset of the next record, which wire_record_read() has to judge. */
int32_t wire_records_skip_valid(struct wire_cursor *cursor, int32_t first, int32_t end,
                                int64_t base_timestamp_ms, struct wire_record_summary *summary);

/* Walks the records of a whole uncompressed batch, and adds them to the summary unless that is
 * NULL.  Returns what is wrong with them, or NULL. */
const char *wire_batch_check_records(const struct wire_batch *batch,
                                     struct wire_record_summary *summary);

#endif

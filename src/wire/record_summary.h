/* SPDX-License-Identifier: Apache-2.0
 *
 * record_summary.h -- sums up the records of a batch, which a leader must know before the append.
 *
 * The header of a batch has a field for the largest timestamp, but the producer fills it.  Sarama
 * up to 1.45.0 leaves it at -1.  Retention and searches by time read only this field, so the leader
 * derives it from the records, in the same walk that checks them.
 *
 * Locality: plain data.
 */
#ifndef WIRE_RECORD_SUMMARY_H
#define WIRE_RECORD_SUMMARY_H

#include "wire/schema_id.h"

#define WIRE_NO_TIMESTAMP (-1)

struct wire_record_summary {
    int32_t record_count;
    bool has_null_key;
    bool has_undated;
    int64_t earliest_ms; /* of the records that have a timestamp; INT64_MAX: none has */
    int64_t latest_ms;   /* of all records */
    /* Both count only what wire_batch_summarize() has read. */
    size_t largest_record_bytes;
    size_t unpacked_bytes;
    struct wire_schema_ids *ids; /* for keys and values; NULL: the owner wants no ids */
};

static inline struct wire_record_summary wire_record_summary_new(struct wire_schema_ids *ids)
{
    return (struct wire_record_summary){
        .earliest_ms = INT64_MAX, .latest_ms = INT64_MIN, .ids = ids};
}

void wire_record_summary_add(struct wire_record_summary *summary, const struct wire_record *record);

/* Does what wire_batch_validate() does, and adds the records of an uncompressed batch to the
 * summary in the same walk. */
enum wire_error wire_batch_validate_with_summary(struct wire_batch *batch, const uint8_t *data,
                                                 size_t length, struct wire_record_summary *summary,
                                                 const char **reason);

/* Adds the records of a whole batch of any compression to the summary.  Returns MESSAGE_TOO_LARGE
 * when they exceed unpacked_bytes_max, and INVALID_RECORD when no consumer could read them.  With
 * an error, *reason says what is wrong. */
enum wire_error wire_batch_summarize(const struct wire_batch *batch, size_t unpacked_bytes_max,
                                     struct wire_record_summary *summary, const char **reason);

/* Writes the largest timestamp of the summary into the header at data and into *batch, with a new
 * checksum.  Does nothing when the header is right, the batch is empty or has LogAppendTime.
 * A record without a timestamp counts as of now_ms if others have one, because retention goes by
 * the header and would delete it with its old neighbours. */
void wire_batch_correct_time(struct wire_batch *batch, uint8_t *data,
                             const struct wire_record_summary *summary, int64_t now_ms);

#endif

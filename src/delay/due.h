/* SPDX-License-Identifier: Apache-2.0
 *
 * due.h -- the time at which a record of a delay topic is due.
 *
 * The time depends on the stored batch alone, so that every leader finds the same.  The leader that
 * appends a batch writes its own time into the max timestamp, and this time plus delay.ms into the
 * base timestamp.  No client reads the base timestamp of a batch with LogAppendTime.
 *
 * Locality: any.
 */
#ifndef DELAY_DUE_H
#define DELAY_DUE_H

#include "wire/batch.h"

#define DELAY_HEADER_AT "deliver-at"
#define DELAY_HEADER_AFTER "deliver-after"
#define DELAY_HEADER_ORIGIN "delayed-from" /* added on the way to the target */

#define DELAY_MS_MAX (366 * INT64_C(86400000))
#define DELAY_DUE_BITS 44 /* until the year 2527 */
#define DELAY_DUE_MS_MAX ((INT64_C(1) << DELAY_DUE_BITS) - 1)

/* Reads milliseconds since 1970, or a time of RFC 3339, which is rounded up to a millisecond. */
bool delay_parse_time(struct wire_bytes text, int64_t *time_ms);
/* Reads whole numbers with the units ms, s, m, h, d and w, such as "30s" or "1h30m". */
bool delay_parse_duration(struct wire_bytes text, int64_t *duration_ms);

/* Finds the latest time that a header of the record names, or else that of its batch.  Returns
 * NULL, or why a producer must not send the record.  *due_ms is valid even then, and lies between 0
 * and DELAY_DUE_MS_MAX: a header that cannot be read does not count. */
const char *delay_record_due(const struct wire_batch *batch, const struct wire_record *record,
                             int64_t *due_ms);

/* Returns the stamp for the next batch of a partition.  An estimate of the time steps back when it
 * gets more exact, which must not reorder records.  A step of more than five seconds corrects a
 * wrong clock, and counts. */
int64_t delay_next_stamp(int64_t previous_ms, int64_t now_ms);

#endif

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

#include "delay/time_text.h"
#include "wire/batch.h"

#define DELAY_HEADER_AT "deliver-at"
#define DELAY_HEADER_AFTER "deliver-after"
#define DELAY_HEADER_ORIGIN "delayed-from" /* added on the way to the target */

#define DELAY_MS_MAX (366 * INT64_C(86400000))
/* Numbers from 2001 in seconds to 1973 in milliseconds are surely meant as seconds. */
#define DELAY_SECONDS_MIN INT64_C(1000000000)
#define DELAY_SECONDS_END INT64_C(100000000000)

static inline bool delay_header_is(const struct wire_header *header, const char *name)
{
    return wire_string_equal(
        (struct wire_string){(const char *)header->key.data, header->key.length}, name);
}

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

/* SPDX-License-Identifier: Apache-2.0
 *
 * understated_times.h -- the ranges of offsets in which batch headers name a smaller timestamp than
 * their records have, each with the true largest one (time_audit.h).
 *
 * A producer that gets one header wrong usually gets all of them wrong.  So the number of ranges is
 * bounded: neighbours are joined, and a range may then include batches with a true header.
 *
 * Locality: plain data.  A zeroed struct is empty.
 */
#ifndef BROKER_PARTITION_UNDERSTATED_TIMES_H
#define BROKER_PARTITION_UNDERSTATED_TIMES_H

#include "wire/cursor.h"
#include "wire/writer.h"

#define UNDERSTATED_RANGES_MAX 1024

struct understated_range {
    uint64_t first_offset;
    uint64_t end_offset;
    int64_t latest_ms;
};

struct understated_times {
    struct understated_range *ranges; /* ascending, without overlaps */
    size_t count;
    size_t capacity;
};

/* Notes a record of an understated batch.  Offsets must ascend from call to call. */
void understated_times_add(struct understated_times *times, uint64_t offset, int64_t timestamp_ms);
/* Returns the first range that ends after from_offset and reaches timestamp_ms, or NULL. */
const struct understated_range *understated_times_find(const struct understated_times *times,
                                                       uint64_t from_offset, int64_t timestamp_ms);
/* Returns the largest timestamp of all ranges, or INT64_MIN. */
int64_t understated_times_latest_ms(const struct understated_times *times);
void understated_times_free(struct understated_times *times);

void understated_times_encode(const struct understated_times *times, struct wire_writer *writer);
/* Fills an empty struct.  Fails the cursor when the ranges are impossible. */
void understated_times_decode(struct understated_times *times, struct wire_cursor *cursor);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * fetch_records.c -- fetches from the first batch with records on, in the shape of fetch_shape.c.
 * Only segments with empty batches are looked at.
 *
 * struct log_wait keeps the position that the search has reached, also after the search ended.  A
 * fetch of several partitions asks each of them again until none has to wait, and the skipped parts
 * may span more segments than a log keeps open.
 *
 * The search skips only batches that log_fetch() returned, and these are checked.  Damage can
 * therefore not hide a record.  Their pages are in memory too, so reads do not wait for the disk.
 */
#include "base/assert.h"
#include "log/fetched.h"
#include "log/state.h"

#include <errno.h>

static bool may_have_empty_batches(const struct log *log, uint64_t offset, uint64_t end_offset)
{
    while (offset < end_offset) {
        const struct log_segment *segment = log_segment_of_offset(log, offset);
        if (segment->has_empty_batches) {
            return true;
        }
        ensure(segment->end_offset > offset);
        offset = segment->end_offset;
    }
    return false;
}

int log_fetch_records(struct log *log, uint64_t offset, uint64_t limit_offset, uint64_t bytes_max,
                      struct log_fetched *fetched, struct log_wait *wait)
{
    bool goes_on =
        wait->passed_to > 0 && wait->passed_from == offset && wait->passed_to < limit_offset;
    uint64_t from = goes_on ? wait->passed_to : offset;
    require(from >= offset);
    wait->passed_from = offset;
    wait->passed_to = 0;
    for (;;) {
        int result = log_fetch(log, from, limit_offset, bytes_max, fetched, wait);
        if (result == -EAGAIN) {
            wait->passed_to = from > offset ? from : 0;
            return result;
        }
        if (result == -ERANGE && from > offset) {
            from = offset; /* the log became shorter at one of its ends */
            continue;
        }
        bool has_records = true;
        if (result == 0 && fetched->length_bytes > 0 &&
            may_have_empty_batches(log, from, fetched->end_offset)) {
            result = log_fetched_shape(fetched, &has_records);
        }
        uint64_t end = fetched->end_offset;
        if (result != 0 || has_records || end >= limit_offset || end >= log_next_offset(log)) {
            wait->passed_to = result == 0 && from > offset ? from : 0;
            return result;
        }
        ensure(end > from);
        log_fetched_release(fetched);
        from = end;
        wait->attempts = 0;
    }
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * write_age.c -- see write_age.h.
 */
#include "log/write_age.h"

#include "base/time_units.h"
#include "log/stream.h"

int64_t log_write_age_ms(const struct log *log, uint64_t offset, int64_t wall_ms)
{
    if (offset >= log->next_offset) {
        return 0; /* a leader's snapshot is ahead of the log */
    }
    const struct log_segment *segment = offset < log->segments[0]->base_offset
                                            ? log->segments[0]
                                            : log_segment_of_offset(log, offset);
    if (segment->appended_ns > 0) {
        return (int64_t)((io_now_ns(log->stream->loop) - segment->appended_ns) / NS_PER_MS);
    }
    return segment->modified_ms > 0 && wall_ms > segment->modified_ms
               ? wall_ms - segment->modified_ms
               : 0;
}

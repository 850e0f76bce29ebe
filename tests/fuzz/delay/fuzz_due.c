/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_due.c -- reads the input as a time, as a duration, as the headers of a record, and as a
 * stored progress.
 */
#include "fuzz/fuzz.h"

#include "base/assert.h"
#include "delay/due.h"
#include "delay/progress.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t length)
{
    const struct wire_bytes text = {data, (int32_t)length};
    int64_t ms;
    bool is_time = delay_parse_time(text, &ms);
    ensure(!delay_parse_duration(text, &ms) || (!is_time && ms >= 0 && ms <= DELAY_DUE_MS_MAX));

    const struct wire_batch batch = {.max_timestamp = INT64_C(1800000000000)};
    const char *problem = delay_record_due(&batch, &(struct wire_record){.headers = text}, &ms);
    ensure(ms >= 0 && ms <= DELAY_DUE_MS_MAX);
    ensure(problem != NULL || ms - batch.max_timestamp <= DELAY_MS_MAX);

    struct delay_progress progress;
    if (delay_progress_decode(&progress, data, length)) {
        struct buf *again = delay_progress_encode(&progress);
        ensure(again->length_bytes == length && progress.step_count <= DELAY_STEPS_MAX);
        buf_release(again);
    }
    return 0;
}

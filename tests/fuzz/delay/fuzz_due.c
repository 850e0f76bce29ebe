/* SPDX-License-Identifier: Apache-2.0
 *
 * fuzz_due.c -- reads the input as a time, as a duration, as the headers of a record, and as a
 * stored progress.
 */
#include "fuzz/fuzz.h"

#include "base/assert.h"
#include "delay/headers.h"
#include "delay/progress.h"

static void check_printed_forms(struct wire_bytes text)
{
    int64_t stored_ms, ms;
    bool is_read = delay_parse_printed_time(text, &ms);
    ensure(!delay_parse_time(text, &stored_ms) || (is_read && ms == stored_ms));
    is_read = delay_parse_printed_duration(text, &ms);
    ensure(!is_read || (ms >= 0 && ms <= DELAY_DUE_MS_MAX));
    ensure(!delay_parse_duration(text, &stored_ms) || (is_read && ms == stored_ms));
}

/* No header of a forwarded record delays it again. */
static void check_passage(const struct wire_batch *batch, struct wire_bytes headers)
{
    struct wire_record record = {.headers = headers};
    struct wire_writer stored, forwarded;
    int64_t due_ms;
    wire_writer_init(&stored, 1);
    wire_writer_init(&forwarded, 1);
    (void)delay_headers_normalize(&record, &stored);
    delay_headers_spend(&record, false, &forwarded);
    ensure(delay_record_due(batch, &record, &due_ms) == NULL && due_ms == batch->max_timestamp);
    wire_writer_free(&stored);
    wire_writer_free(&forwarded);
}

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
    check_printed_forms(text);
    check_passage(&batch, text);

    struct delay_progress progress = DELAY_PROGRESS_NONE;
    if (delay_progress_decode(&progress, data, length)) {
        struct buf *again = delay_progress_encode(&progress);
        ensure(again->length_bytes == length && progress.steps.count <= DELAY_STEPS_MAX);
        buf_release(again);
        delay_progress_free(&progress);
    }
    return 0;
}

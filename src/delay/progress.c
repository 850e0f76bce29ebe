/* SPDX-License-Identifier: Apache-2.0
 *
 * progress.c -- encodes the progress, and checks it when it is read.
 */
#include "delay/progress.h"

#include "wire/delay_progress.h"
#include "wire/marker.h"

#include <string.h>

#define PROGRESS_VERSION 0
/* The highest byte of NewestGroupId says how a round is cut into batches.  A new version of the
 * whole would hide the progress from an older release that holds a mirror, and never uses the
 * route. */
#define SPREADING_VERSION 1
#define GROUP_ID_BITS 56
#define DECODED_BYTES_MAX 1024

/* The key of the control record: version 0, and a type far from those of Kafka. */
static const uint8_t control_key[] = {0, 0, 'F', 'D'};

struct buf *delay_progress_encode(const struct delay_progress *progress)
{
    struct delay_progress_record_step steps[DELAY_STEPS_MAX + 1];
    const struct delay_progress_record record = {
        .oldest_offset = progress->oldest_offset,
        .steps = steps,
        .steps_count = (int32_t)progress->step_count + progress->is_open,
        .is_open = progress->is_open,
        .target_id = progress->route.target_id,
        .partition_count = progress->route.partition_count,
        .newest_group_id =
            progress->route.newest_group_id |
            (progress->route.spreads ? (int64_t)SPREADING_VERSION << GROUP_ID_BITS : 0),
        .producer_id = progress->route.producer_id,
        .producer_epoch = progress->route.producer_epoch,
    };
    for (uint32_t i = 0; i < (uint32_t)record.steps_count; i++) {
        const struct delay_step *step =
            i < progress->step_count ? &progress->steps[i] : &progress->round;
        steps[i] =
            (struct delay_progress_record_step){step->due_ms, step->offset, step->end_offset};
    }
    struct wire_writer writer;
    wire_writer_init(&writer, sizeof *progress);
    wire_write_int16(&writer, PROGRESS_VERSION);
    delay_progress_record_encode(&record, PROGRESS_VERSION, &writer);
    return wire_writer_take(&writer);
}

static bool take_record(struct delay_progress *progress, const struct delay_progress_record *record)
{
    int32_t step_count = record->steps_count - record->is_open;
    if (record->oldest_offset < 0 || step_count < 0 || step_count > DELAY_STEPS_MAX ||
        record->producer_epoch < 0 ||
        (record->is_open && (record->partition_count <= 0 || record->producer_id < 0))) {
        return false;
    }
    *progress = (struct delay_progress){
        .oldest_offset = record->oldest_offset,
        .step_count = (uint32_t)step_count,
        .is_open = record->is_open,
        .route = {record->target_id, record->partition_count,
                  record->newest_group_id & ((INT64_C(1) << GROUP_ID_BITS) - 1),
                  record->producer_id, record->producer_epoch,
                  (uint64_t)record->newest_group_id >> GROUP_ID_BITS == SPREADING_VERSION},
    };
    for (int32_t i = 0; i < record->steps_count; i++) {
        const struct delay_progress_record_step *step = &record->steps[i];
        *(i < step_count ? &progress->steps[i] : &progress->round) =
            (struct delay_step){step->due_ms, step->offset, step->end_offset};
    }
    return true;
}

bool delay_progress_decode(struct delay_progress *progress, const uint8_t *data, size_t length)
{
    struct arena arena;
    struct wire_cursor cursor;
    struct delay_progress_record record;
    arena_init(&arena, DECODED_BYTES_MAX);
    wire_cursor_init(&cursor, data, length, &arena);
    bool is_valid = wire_read_int16(&cursor) == PROGRESS_VERSION &&
                    delay_progress_record_decode(&record, PROGRESS_VERSION, &cursor) &&
                    wire_expect_end(&cursor) && take_record(progress, &record);
    arena_free(&arena);
    return is_valid;
}

struct buf *delay_progress_batch(const struct delay_progress *progress, int64_t timestamp_ms)
{
    struct buf *value = delay_progress_encode(progress);
    struct buf *batch = wire_batch_build(control_key, sizeof control_key, value->data,
                                         (int32_t)value->length_bytes, timestamp_ms);
    buf_release(value);
    wire_batch_set_control(batch);
    return batch;
}

bool delay_progress_of_batch(struct delay_progress *progress, const struct wire_batch *batch)
{
    if (!wire_batch_is_control(batch) || batch->producer_id >= 0) {
        return false;
    }
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(batch, 0);
    bool is_valid =
        wire_record_reader_next(reader, &record) && record.key.length == sizeof control_key &&
        memcmp(record.key.data, control_key, sizeof control_key) == 0 && record.value.length > 0 &&
        delay_progress_decode(progress, record.value.data, (size_t)record.value.length);
    wire_record_reader_close(reader);
    /* The batch itself does not wait, and must not keep its segment from retention. */
    if (is_valid && progress->oldest_offset == batch->base_offset) {
        progress->oldest_offset++;
    }
    return is_valid;
}

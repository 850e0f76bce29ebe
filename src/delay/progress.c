/* SPDX-License-Identifier: Apache-2.0
 *
 * progress.c -- encodes the progress, and checks it when it is read.
 */
#include "delay/progress.h"

#include "base/memory.h"
#include "wire/delay_progress.h"
#include "wire/marker.h"

#include <stdlib.h>
#include <string.h>

#define PROGRESS_VERSION 0
#define STRAGGLERS_VERSION 1 /* of a progress with stragglers */
/* The highest byte of NewestGroupId holds the flag `spreads` of the route. */
#define SPREADING_VERSION 1
#define GROUP_ID_BITS 56
#define DECODED_BYTES_MAX (2u << 20)

/* The key of the control record: version 0, and a type far from those of Kafka. */
static const uint8_t control_key[] = {0, 0, 'F', 'D'};

typedef struct delay_progress_record_step stored_step;
typedef struct delay_progress_record_straggler stored_straggler;

/* ---- Stragglers ---- */

struct delay_progress delay_progress_copy(const struct delay_progress *progress)
{
    struct delay_progress copy = *progress;
    size_t bytes = progress->straggler_count * sizeof *progress->stragglers;
    copy.stragglers =
        bytes > 0 ? memcpy(memory_allocate(bytes), progress->stragglers, bytes) : NULL;
    return copy;
}

void delay_progress_free(struct delay_progress *progress)
{
    memory_free(progress->stragglers);
    *progress = DELAY_PROGRESS_NONE;
}

static int compare_partition(const void *partition, const void *straggler)
{
    int32_t left = *(const int32_t *)partition;
    int32_t right = ((const struct delay_straggler *)straggler)->partition;
    return (left > right) - (left < right);
}

struct delay_straggler *delay_straggler_find(const struct delay_progress *progress,
                                             int32_t partition)
{
    return progress->straggler_count > 0
               ? bsearch(&partition, progress->stragglers, progress->straggler_count,
                         sizeof *progress->stragglers, compare_partition)
               : NULL;
}

bool delay_partition_is_stuck(const struct delay_progress *progress, int32_t partition)
{
    const struct delay_straggler *straggler = delay_straggler_find(progress, partition);
    return straggler != NULL && straggler->is_stuck;
}

/* ---- Encoding ---- */

/* Adds the finished steps, and then the round unless that is NULL. */
static void put_steps(struct delay_progress_record *record, const struct delay_steps *steps,
                      const struct delay_step *round)
{
    for (uint32_t i = 0; i < steps->count + (round != NULL); i++) {
        const struct delay_step *step = i < steps->count ? &steps->at[i] : round;
        record->steps[record->steps_count++] =
            (stored_step){step->due_ms, step->offset, step->end_offset};
    }
}

struct buf *delay_progress_encode(const struct delay_progress *progress)
{
    size_t owners = progress->straggler_count + 1;
    struct delay_progress_record record = {
        .oldest_offset = progress->oldest_offset,
        .steps = memory_allocate(owners * (DELAY_STRAGGLER_STEPS_MAX + 1) * sizeof(stored_step)),
        .straggler_partition_count = progress->straggler_partition_count,
        .stragglers = memory_allocate(owners * sizeof(stored_straggler)),
        .stragglers_count = (int32_t)progress->straggler_count,
        .is_open = progress->is_open,
        .target_id = progress->route.target_id,
        .partition_count = progress->route.partition_count,
        .newest_group_id =
            progress->route.newest_group_id |
            (progress->route.spreads ? (int64_t)SPREADING_VERSION << GROUP_ID_BITS : 0),
        .producer_id = progress->route.producer_id,
        .producer_epoch = progress->route.producer_epoch,
    };
    for (uint32_t i = 0; i < progress->straggler_count; i++) {
        const struct delay_straggler *straggler = &progress->stragglers[i];
        record.stragglers[i] =
            (stored_straggler){.partition = straggler->partition,
                               .step_count = (int8_t)(straggler->steps.count + straggler->is_stuck),
                               .is_stuck = straggler->is_stuck,
                               .producer_id = straggler->producer_id,
                               .producer_epoch = straggler->producer_epoch};
        put_steps(&record, &straggler->steps, straggler->is_stuck ? &straggler->round : NULL);
    }
    put_steps(&record, &progress->steps, progress->is_open ? &progress->round : NULL);
    int16_t version = progress->straggler_count > 0 ? STRAGGLERS_VERSION : PROGRESS_VERSION;
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    wire_write_int16(&writer, version);
    delay_progress_record_encode(&record, version, &writer);
    memory_free(record.steps);
    memory_free(record.stragglers);
    return wire_writer_take(&writer);
}

/* ---- Decoding ---- */

/* Takes count steps from the front of the record's, of which the last is the round unless that is
 * NULL.  Returns false when there are too few, or more than finished_max finished ones. */
static bool take_steps(struct delay_progress_record *record, int32_t count, int32_t finished_max,
                       struct delay_steps *steps, struct delay_step *round)
{
    int32_t finished = count - (round != NULL);
    if (finished < 0 || finished > finished_max || count > record->steps_count) {
        return false;
    }
    steps->count = (uint32_t)finished;
    for (int32_t i = 0; i < count; i++, record->steps++, record->steps_count--) {
        *(i < finished ? &steps->at[i] : round) = (struct delay_step){
            record->steps->due_ms, record->steps->offset, record->steps->end_offset};
    }
    return true;
}

static bool take_stragglers(struct delay_progress *progress, struct delay_progress_record *record)
{
    if (record->stragglers_count <= 0 || record->stragglers_count > DELAY_STRAGGLERS_MAX) {
        return false;
    }
    progress->straggler_partition_count = record->straggler_partition_count;
    progress->straggler_count = (uint32_t)record->stragglers_count;
    progress->stragglers =
        memory_allocate(progress->straggler_count * sizeof *progress->stragglers);
    int32_t previous = -1;
    for (uint32_t i = 0; i < progress->straggler_count; i++) {
        const stored_straggler *stored = &record->stragglers[i];
        struct delay_straggler *straggler = &progress->stragglers[i];
        *straggler = (struct delay_straggler){.partition = stored->partition,
                                              .is_stuck = stored->is_stuck,
                                              .producer_id = stored->producer_id,
                                              .producer_epoch = stored->producer_epoch};
        bool has_route = stored->producer_id >= 0 && stored->producer_epoch >= 0 &&
                         record->partition_count == record->straggler_partition_count;
        if (stored->partition <= previous ||
            stored->partition >= record->straggler_partition_count ||
            (stored->is_stuck && !has_route) ||
            !take_steps(record, stored->step_count, DELAY_STRAGGLER_STEPS_MAX, &straggler->steps,
                        stored->is_stuck ? &straggler->round : NULL)) {
            return false;
        }
        previous = stored->partition;
    }
    return true;
}

static bool take_record(struct delay_progress *progress, struct delay_progress_record *record,
                        int16_t version)
{
    *progress = (struct delay_progress){
        .oldest_offset = record->oldest_offset,
        .is_open = record->is_open,
        .route = {record->target_id, record->partition_count,
                  record->newest_group_id & ((INT64_C(1) << GROUP_ID_BITS) - 1),
                  record->producer_id, record->producer_epoch,
                  (uint64_t)record->newest_group_id >> GROUP_ID_BITS == SPREADING_VERSION},
    };
    return record->oldest_offset >= 0 && record->producer_epoch >= 0 &&
           (!record->is_open || (record->partition_count > 0 && record->producer_id >= 0)) &&
           (version == PROGRESS_VERSION || take_stragglers(progress, record)) &&
           take_steps(record, record->steps_count, DELAY_STEPS_MAX, &progress->steps,
                      record->is_open ? &progress->round : NULL);
}

bool delay_progress_decode(struct delay_progress *progress, const uint8_t *data, size_t length)
{
    struct arena arena;
    struct wire_cursor cursor;
    struct delay_progress_record record;
    struct delay_progress decoded = DELAY_PROGRESS_NONE;
    arena_init(&arena, DECODED_BYTES_MAX);
    wire_cursor_init(&cursor, data, length, &arena);
    int16_t version = wire_read_int16(&cursor);
    bool is_valid = (version == PROGRESS_VERSION || version == STRAGGLERS_VERSION) &&
                    delay_progress_record_decode(&record, version, &cursor) &&
                    wire_expect_end(&cursor) && take_record(&decoded, &record, version);
    arena_free(&arena);
    delay_progress_free(is_valid ? progress : &decoded);
    if (is_valid) {
        *progress = decoded;
    }
    return is_valid;
}

/* ---- Control batches ---- */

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

bool delay_batch_is_progress(const struct wire_batch *batch)
{
    struct delay_progress progress = DELAY_PROGRESS_NONE;
    bool is_progress = delay_progress_of_batch(&progress, batch);
    delay_progress_free(&progress);
    return is_progress;
}

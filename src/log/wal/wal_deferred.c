/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_deferred.c -- see wal_deferred.h.
 */
#include "log/wal/wal_deferred.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "log/cache.h"
#include "log/stream.h"
#include "log/wal/wal.h"

#define DEFERRED_NS 1000000000ULL

static void timer_fired(struct io_timer *timer)
{
    log_wal_advance(container_of(timer, struct log_wal, deferred.timer));
}

static void add_batch(struct wal_deferred *deferred, struct log *log, struct log_segment *segment,
                      struct wal_deferred_batch batch)
{
    size_t place = deferred->batch_count++;
    array_reserve(deferred->batches, deferred->batch_capacity, deferred->batch_count);
    deferred->batches[place] = batch;
    buf_reference(batch.payload.buf);
    if (segment->wal.deferred_number == 0) {
        array_reserve(deferred->segments, deferred->segment_capacity, deferred->segment_count + 1);
        deferred->segments[deferred->segment_count++] =
            (struct wal_deferred_segment){log, log_segment_reference(segment), place, place};
        segment->wal.deferred_number = deferred->segment_count;
        return;
    }
    struct wal_deferred_segment *entry = &deferred->segments[segment->wal.deferred_number - 1];
    deferred->batches[entry->last].next = place;
    entry->last = place;
}

bool wal_deferred_take_reserve(struct log_wal *wal, uint64_t block_bytes)
{
    struct wal_deferred *deferred = &wal->deferred;
    bool fits = deferred->block_bytes + block_bytes <= wal->reserve.held_bytes;
    deferred->block_bytes += fits ? block_bytes : 0;
    deferred->is_full = deferred->block_bytes + block_bytes > wal->reserve.held_bytes;
    wal->reserve.is_short = wal->reserve.is_short || deferred->is_full;
    return fits;
}

void wal_defer(struct log_wal *wal, struct log *log, struct log_flush *flush, size_t step)
{
    struct wal_deferred *deferred = &wal->deferred;
    struct io_loop *loop = wal->stream->loop;
    require(!deferred->is_writing && flush->step_segments[step] != NULL);
    if (deferred->batch_count == 0) {
        io_timer_init(&deferred->timer, timer_fired);
        io_timer_start(loop, &deferred->timer, io_now_ns(loop) + DEFERRED_NS);
    }
    uint64_t position = flush->steps[step].position;
    for (uint32_t i = 0; i < flush->steps[step].slice_count; i++) {
        struct buf_slice payload = flush->slices[flush->step_slices[step] + i];
        add_batch(deferred, log, flush->step_segments[step],
                  (struct wal_deferred_batch){.payload = payload, .position = position});
        position += payload.length_bytes;
    }
    log_flush_skip(flush, step);
    log->has_deferred = true;
}

bool wal_deferred_is_due(const struct log_wal *wal)
{
    require(wal->deferred.batch_count > 0);
    return !io_timer_is_running(&wal->deferred.timer) || wal->deferred.is_full ||
           wal->stream->cached_bytes > 2 * wal->stream->cache_bytes_max;
}

static void written(struct io_flush *submitted)
{
    struct log_wal *wal = container_of(submitted, struct log_wal, deferred.submitted);
    struct wal_deferred *deferred = &wal->deferred;
    deferred->is_writing = false;
    log_disk_costs_end_flush(wal->stream->costs, (struct log_disk_work){0},
                             io_now_ns(wal->stream->loop));
    if (submitted->result != 0) {
        log_wal_fail(wal, submitted->result);
    } else {
        for (size_t i = 0; i < deferred->segment_count; i++) {
            deferred->segments[i].log->has_deferred = false;
            log_note_saved(deferred->segments[i].log);
        }
    }
    wal_deferred_clear(wal);
    log_cache_trim(wal->stream);
    log_wal_advance(wal);
    log_stream_resume(wal->stream);
}

void wal_deferred_write(struct log_wal *wal)
{
    struct wal_deferred *deferred = &wal->deferred;
    struct log_flush *flush = &deferred->flush;
    require(deferred->batch_count > 0 && !deferred->is_writing && !wal->is_record_flying);
    for (size_t i = 0; i < deferred->segment_count; i++) {
        size_t place = deferred->segments[i].first;
        do {
            const struct wal_deferred_batch *batch = &deferred->batches[place];
            log_flush_write(flush, deferred->segments[i].segment, NULL, batch->position,
                            &batch->payload);
            place = batch->next;
        } while (place != 0);
    }
    flush->number = ++wal->stream->flush_count;
    log_flush_seal(flush);
    deferred->is_writing = true;
    deferred->submitted = (struct io_flush){
        .steps = flush->steps,
        .step_count = (uint32_t)flush->step_count,
        .done = written,
        .progress = &wal->progress,
    };
    list_node_init(&deferred->submitted.node);
    log_disk_costs_begin_flush(wal->stream->costs, io_now_ns(wal->stream->loop));
    io_flush_submit(wal->stream->loop, &deferred->submitted);
}

void wal_deferred_clear(struct log_wal *wal)
{
    struct wal_deferred *deferred = &wal->deferred;
    require(!deferred->is_writing);
    if (deferred->batch_count > 0) {
        io_timer_stop(wal->stream->loop, &deferred->timer);
    }
    for (size_t i = 0; i < deferred->batch_count; i++) {
        buf_release(deferred->batches[i].payload.buf);
    }
    for (size_t i = 0; i < deferred->segment_count; i++) {
        deferred->segments[i].segment->wal.deferred_number = 0;
        log_segment_release(deferred->segments[i].segment);
    }
    log_flush_free(&deferred->flush);
    memory_free(deferred->batches);
    memory_free(deferred->segments);
    *deferred = (struct wal_deferred){0};
}

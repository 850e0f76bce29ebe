/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_record.c -- adds the steps of a WAL record to a flush.
 *
 * A record covers only flushes that append and need no barrier, so the order of submit.c holds.
 */
#include "base/array.h"
#include "base/crc32c.h"
#include "base/min_max.h"
#include "log/stream.h"
#include "log/wal/wal.h"

/* A sync that grows a file costs twice as much, so a short record writes zeros ahead.  More zeros
 * at once would show in the slowest acknowledgements. */
#define SHORT_RECORD_BYTES (32u << 10)
#define AHEAD_BYTES_MAX (64u << 10)
/* A label adds a block to the sync of a record, so it is renewed only this often, or when the file
 * has grown by this fraction. */
#define LABEL_NS 1000000000ull
#define LABEL_GROWTH_DIVISOR 8

struct wal_record {
    struct log_wal *wal;
    struct log_flush *flush;
    uint64_t length_bytes;
    uint32_t extent_count;
    uint64_t segment_block_bytes; /* of the blocks that the appends add to their segments */
    bool defers;
    struct buf *table; /* head and extents; behind its length, label and note */
};

static struct log_wal_mark *mark_of(const struct log_flush *flush, struct log *log, size_t step)
{
    struct log_segment *segment = flush->step_segments[step];
    return segment != NULL ? &segment->wal : &log->control_log.wal;
}

static void visit_steps(struct wal_record *record, const struct log_flush_job *job,
                        void (*visit)(struct wal_record *record, struct log *log, size_t step))
{
    size_t step = 0;
    for (size_t i = 0; i < job->unit_count; i++) {
        for (; step < job->units[i].step_end; step++) {
            visit(record, job->units[i].log, step);
        }
    }
}

static void count_step(struct wal_record *record, struct log *log, size_t step)
{
    (void)log;
    uint64_t bytes = log_flush_step_bytes(record->flush, step);
    uint32_t begin = (uint32_t)(record->flush->steps[step].position % WAL_BLOCK_BYTES);
    record->length_bytes += WAL_EXTENT_BYTES + bytes;
    record->extent_count++;
    if (record->flush->step_segments[step] != NULL) {
        record->segment_block_bytes +=
            wal_whole_blocks(begin + (uint32_t)bytes) - wal_whole_blocks(begin);
    }
}

static void hold_file(struct log_wal *wal, struct log_wal_mark *mark, struct io_file *file)
{
    struct wal_unsynced *unsynced = &wal->unsynced;
    if (mark->generation != wal->generation) {
        mark->generation = wal->generation;
        array_reserve(unsynced->files, unsynced->capacity, unsynced->count + 1);
        unsynced->files[unsynced->count++] = io_file_reference(file);
    }
}

/* On a nearly full disk an append takes its space before it is acknowledged. */
static bool may_defer(const struct wal_record *record)
{
    return record->extent_count >= WAL_DEFERRED_APPENDS_MIN && !record->wal->is_ending &&
           !record->wal->stream->spares_disk;
}

static void cover_step(struct wal_record *record, struct log *log, size_t step)
{
    struct log_flush *flush = record->flush;
    const struct log_segment *segment = flush->step_segments[step];
    struct log_wal_mark *mark = mark_of(flush, log, step);
    const struct wal_extent extent = {
        .log_number = log->number,
        .segment_base = segment != NULL ? segment->base_offset : WAL_CONTROL_LOG,
        .position = (uint32_t)flush->steps[step].position,
        .length_bytes = (uint32_t)log_flush_step_bytes(flush, step),
    };
    wal_extent_encode(record->table->data + record->table->length_bytes, &extent);
    record->table->length_bytes += WAL_EXTENT_BYTES;
    for (uint32_t i = 0; i < flush->steps[step].slice_count; i++) {
        log_flush_extend(flush, flush->slices[flush->step_slices[step] + i]);
    }
    hold_file(record->wal, mark, segment != NULL ? segment->file : log->control_log.file);
    log->wal_generation = record->wal->generation;
    if (segment != NULL && record->defers) {
        wal_defer(record->wal, log, flush, step);
    }
}

/* Fills in the head, when the last step of the flush holds the table and the bytes of all extents.
 */
static void write_head(const struct wal_record *record)
{
    const struct log_wal *wal = record->wal;
    const struct log_flush *flush = record->flush;
    struct buf *table = record->table;
    uint32_t crc = crc32c(0, table->data + WAL_HEAD_BYTES, table->length_bytes - WAL_HEAD_BYTES);
    for (size_t i = flush->step_slices[flush->step_count - 1] + 1; i < flush->slice_count; i++) {
        crc = crc32c(crc, flush->slices[i].data, flush->slices[i].length_bytes);
    }
    const struct wal_head head = {
        .salt = wal->files.salt,
        .generation = wal->generation,
        .position = wal->generation_bytes,
        .length_bytes = (uint32_t)record->length_bytes,
        .extent_count = record->extent_count,
        .body_crc = crc,
        .file_bytes = wal->file_bytes[wal->generation % 2],
        .previous_generation_bytes = wal->previous_generation_bytes,
    };
    wal_head_encode(table->data, &head);
}

/* Fills the record's last block, and the part by which the file grows beyond it. */
static void add_zeros(const struct wal_record *record)
{
    static const uint8_t zeros[2 * WAL_BLOCK_BYTES];
    struct log_wal *wal = record->wal;
    uint32_t *file_bytes = &wal->file_bytes[wal->generation % 2];
    uint32_t at = wal->generation_bytes + (uint32_t)record->length_bytes;
    uint32_t end = wal_whole_blocks(at);
    if (end > *file_bytes) {
        if (record->length_bytes < SHORT_RECORD_BYTES) {
            end = min_u32(end + min_u32(end, AHEAD_BYTES_MAX), wal->file_bytes_max);
        }
        *file_bytes = end;
    }
    for (; at < end; at += sizeof zeros) {
        log_flush_extend(record->flush,
                         (struct buf_slice){NULL, zeros, min_u32(end - at, sizeof zeros)});
    }
}

/* The label tells what was durable before this record.  It shares the record's sync, and so
 * survives a power cut, which the note may not. */
static void add_label(const struct wal_record *record, uint8_t bytes[WAL_NOTE_BYTES])
{
    struct log_wal *wal = record->wal;
    uint64_t now_ns = io_now_ns(wal->stream->loop);
    uint32_t file_bytes = wal->file_bytes[wal->generation % 2];
    if (wal->generation_bytes > 0) {
        bool has_grown =
            file_bytes > wal->label_file_bytes + wal->label_file_bytes / LABEL_GROWTH_DIVISOR;
        if (!has_grown && now_ns - wal->label_ns < LABEL_NS) {
            return;
        }
        wal_files_encode_note(&wal->files, wal->generation, wal->generation_bytes, file_bytes,
                              bytes);
        log_flush_begin_wal_record(record->flush, wal->files.generations[wal->generation % 2], 0);
        log_flush_extend(record->flush, (struct buf_slice){record->table, bytes, WAL_NOTE_BYTES});
    }
    wal->label_file_bytes = file_bytes;
    wal->label_ns = now_ns;
}

/* The note is written after the record's sync and before its acknowledgement. */
static void add_note(const struct wal_record *record, uint8_t bytes[WAL_NOTE_BYTES])
{
    struct log_wal *wal = record->wal;
    uint32_t generation_bytes =
        wal->generation_bytes + wal_whole_blocks((uint32_t)record->length_bytes);
    wal_files_encode_note(&wal->files, wal->generation, generation_bytes,
                          wal->file_bytes[wal->generation % 2], bytes);
    log_flush_begin_wal_record(record->flush, wal->files.note, 0);
    log_flush_extend(record->flush, (struct buf_slice){record->table, bytes, WAL_NOTE_BYTES});
}

static bool fits(const struct log_wal *wal, uint64_t length_bytes)
{
    uint64_t end = wal->generation_bytes + length_bytes;
    return end <= wal->file_bytes[wal->generation % 2] ||
           (end <= wal->file_bytes_max && !wal->stream->spares_disk);
}

bool log_wal_may_cover(const struct log_wal *wal, const struct log *log)
{
    return wal != NULL && wal->is_open && log->number != 0 &&
           log->control_log.end_position <= UINT32_MAX && log_submit_only_appends(log);
}

bool log_wal_make_room(const struct log_wal *wal, const struct log *log, uint64_t *record_bytes)
{
    uint64_t extents_max =
        2 + (log->sequence - log->submitted_sequence) / LOG_FLUSH_STEP_SLICES_MAX;
    uint64_t bytes = *record_bytes + extents_max * WAL_EXTENT_BYTES + log->backlog.appended_bytes +
                     log->control_log.pending_length;
    if (!fits(wal, WAL_HEAD_BYTES + bytes)) {
        return false;
    }
    *record_bytes = bytes;
    return true;
}

void log_wal_note_overflow(struct log_wal *wal)
{
    counter_add(&wal->stream->stats.wal_overflows, 1);
    log_wal_hurry(wal, wal->generation, wal->stream->spares_disk ? LOG_WAL_SOON_NS : 0);
}

void log_wal_cover(struct log_wal *wal, struct log_flush_job *job)
{
    struct wal_record record = {.wal = wal, .flush = &job->flush, .length_bytes = WAL_HEAD_BYTES};
    visit_steps(&record, job, count_step);
    if (record.extent_count == 0) {
        return;
    }
    ensure(fits(wal, record.length_bytes));
    size_t table_bytes = WAL_HEAD_BYTES + (size_t)record.extent_count * WAL_EXTENT_BYTES;
    record.defers =
        may_defer(&record) && wal_deferred_take_reserve(wal, record.segment_block_bytes);
    record.table = buf_new(table_bytes + (size_t)2 * WAL_NOTE_BYTES);
    record.table->length_bytes = WAL_HEAD_BYTES;
    add_label(&record, record.table->data + table_bytes);
    log_flush_begin_wal_record(record.flush, wal->files.generations[wal->generation % 2],
                               wal_generation_position(wal->files.version) + wal->generation_bytes);
    log_flush_extend(record.flush,
                     (struct buf_slice){record.table, record.table->data, table_bytes});
    visit_steps(&record, job, cover_step);
    ensure(record.table->length_bytes == table_bytes);
    write_head(&record);
    add_zeros(&record);
    log_flush_barrier(record.flush, NULL, wal->files.generations[wal->generation % 2]);
    add_note(&record, record.table->data + table_bytes + WAL_NOTE_BYTES);
    buf_release(record.table);
    log_wal_record_added(wal, wal_whole_blocks((uint32_t)record.length_bytes));
}

bool log_wal_admits(struct log_wal *wal, const struct log_flush *flush)
{
    for (size_t i = 0; i < flush->step_count; i++) {
        const struct log_segment *segment = flush->step_segments[i];
        if (flush->steps[i].kind == IO_FLUSH_TRUNCATE && log_wal_holds(wal, &segment->wal)) {
            log_wal_hurry(wal, segment->wal.generation, 0);
            return false;
        }
    }
    return true;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * overwrite.c -- see overwrite.h.
 */
#include "log/recycling/overwrite.h"

#include "base/assert.h"
#include "log/recycling/recycled_file.h"
#include "log/stream.h"
#include "log/torn.h"

#define BARRIERS_FREE 8 /* beyond these, every second flush may have one */

_Static_assert(RECYCLED_MARK_BYTES > WIRE_BATCH_CRC_FROM &&
                   RECYCLED_MARK_BYTES < WIRE_BATCH_HEAD_BYTES,
               "an end mark destroys the checksum of an old batch");

/* A batch's checksum does not cover its offset and term.  If a sector ends between them, a power
 * cut could join the new offset with an old batch of the same size.  So such a batch begins a write
 * of its own, after an end mark has destroyed the old one. */
static bool is_head_split(uint64_t position)
{
    return position % TORN_SECTOR_BYTES + WIRE_BATCH_CRC_FROM > TORN_SECTOR_BYTES;
}

static bool is_in(const struct log *log, size_t place, const struct log_segment *segment)
{
    return place < log->tail.count && log_tail_at(&log->tail, place)->segment == segment;
}

static bool may_overwrite(const struct log *log, const struct log_segment *segment, uint64_t end)
{
    const struct log_recycled *recycled = &segment->recycled;
    uint64_t checkpoint =
        log->checkpoint.segment_base == segment->base_offset ? log->checkpoint.position : 0;
    return end + RECYCLED_MARK_BYTES <= recycled->footer_position &&
           end <= checkpoint + RECYCLED_REACH_BYTES &&
           recycled->barriers <= BARRIERS_FREE + recycled->flushes / 2 && log_spares_pay(log);
}

/* A write of whole pages need not read their old bytes first. */
static void add_end(struct log_flush *flush, struct log_segment *segment, uint32_t end)
{
    static const uint8_t zeros[IO_MEDIUM_ALIGNMENT];
    struct log_recycled *recycled = &segment->recycled;
    struct buf *mark = buf_new(RECYCLED_MARK_BYTES);
    recycled_mark_encode(mark->data, segment->base_offset, end, recycled->mark_position);
    log_flush_extend(flush, (struct buf_slice){mark, mark->data, RECYCLED_MARK_BYTES});
    buf_release(mark);
    uint32_t room = recycled->footer_position - end - RECYCLED_MARK_BYTES;
    uint32_t rest = (IO_MEDIUM_ALIGNMENT - (end + RECYCLED_MARK_BYTES) % IO_MEDIUM_ALIGNMENT) %
                    IO_MEDIUM_ALIGNMENT;
    if (rest > 0 && rest <= room) {
        log_flush_extend(flush, (struct buf_slice){NULL, zeros, rest});
    }
    recycled->mark_position = end;
    segment->submitted_bytes = end;
}

/* The former end mark is overwritten last, so a kill leaves either all of the write or none. */
static void add_write(struct log *log, struct log_flush *flush, size_t from, size_t to)
{
    const struct log_tail_entry *first = log_tail_at(&log->tail, from);
    struct log_segment *segment = first->segment;
    const struct buf_slice head = {first->payload.buf, first->payload.data, RECYCLED_MARK_BYTES};
    const struct buf_slice rest = {head.buf, head.data + head.length_bytes,
                                   first->payload.length_bytes - head.length_bytes};
    require(segment->recycled.mark_position == first->position);
    log_flush_write(flush, segment, NULL, first->position + head.length_bytes, &rest);
    for (size_t place = from + 1; place < to; place++) {
        const struct log_tail_entry *entry = log_tail_at(&log->tail, place);
        log_flush_write(flush, segment, NULL, entry->position, &entry->payload);
    }
    add_end(flush, segment, (uint32_t)flush->write_end);
    log_flush_write(flush, segment, NULL, first->position, &head);
}

size_t log_overwrite(struct log *log, struct log_flush *flush, size_t place)
{
    struct log_segment *segment = log_tail_at(&log->tail, place)->segment;
    segment->recycled.flushes++;
    for (bool is_first = true; is_in(log, place, segment); is_first = false) {
        size_t to = place + 1;
        while (is_in(log, to, segment) && !is_head_split(log_tail_at(&log->tail, to)->position)) {
            to++;
        }
        if (!is_first) {
            log_flush_barrier(flush, segment, NULL);
            segment->recycled.barriers++;
        }
        const struct log_tail_entry *last = log_tail_at(&log->tail, to - 1);
        if (!may_overwrite(log, segment, last->position + last->payload.length_bytes)) {
            log_overwrite_seal(flush, segment);
            break;
        }
        add_write(log, flush, place, to);
        place = to;
    }
    return place;
}

void log_overwrite_seal(struct log_flush *flush, struct log_segment *segment)
{
    require(log_segment_is_recycled(segment));
    log_flush_truncate(flush, segment, segment->recycled.mark_position);
    log_flush_barrier(flush, segment, NULL);
    segment->recycled = (struct log_recycled){0};
}

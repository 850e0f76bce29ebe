/* SPDX-License-Identifier: Apache-2.0
 *
 * control_log.c -- writes the control log: pending records, checkpoints, and the whole file.
 * control_log_replay.c reads it.
 */
#include "log/control_log.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "log/bytes.h"
#include "log/control_log_format.h"

#include <string.h>

uint32_t control_log_record_crc(uint64_t position, const uint8_t *record, size_t length)
{
    uint8_t seed[8];
    put_uint64(seed, position);
    uint32_t crc = crc32c(0, seed, sizeof(seed));
    return crc32c(crc, record + 4, length - 4);
}

uint32_t control_log_slot_crc(uint64_t position, const uint8_t *slot)
{
    return control_log_record_crc(position, slot, CONTROL_LOG_SLOT_BYTES);
}

static void encode_record(uint8_t *at, const struct log_record *record, uint64_t position,
                          uint64_t durable_length)
{
    require(position >= CONTROL_LOG_RECORDS_AT && durable_length <= position);
    uint8_t *start = at;
    at += 4;
    *at++ = (uint8_t)record->type;
    *at++ = 0;
    at = put_uint16(at, (uint16_t)record->payload_length);
    at = put_uint64(at, durable_length);
    at = put_uint64(at, record->term);
    at = put_uint64(at, record->index);
    at = put_uint64(at, record->offset);
    ensure(at == start + CONTROL_LOG_RECORD_HEAD_BYTES);
    if (record->payload_length > 0) {
        memcpy(at, record->payload, record->payload_length);
        at += record->payload_length;
    }
    *at++ = CONTROL_LOG_MARK;
    put_uint32(start, control_log_record_crc(position, start, (size_t)(at - start)));
}

static void reserve(struct control_log *control_log, size_t more)
{
    size_t needed = control_log->pending_length + more;
    if (needed > control_log->pending_capacity) {
        control_log->pending_capacity = needed > 256 ? needed * 2 : 256;
        control_log->pending =
            memory_reallocate(control_log->pending, control_log->pending_capacity);
    }
    ensure(control_log->pending_capacity >= needed);
}

void control_log_append(struct control_log *control_log, const struct log_record *record)
{
    require(record->type > 0 && record->type < LOG_RECORD_TYPES_END);
    require(record->payload_length <= LOG_MEMBERSHIP_BYTES_MAX);
    size_t length = CONTROL_LOG_RECORD_BYTES(record->payload_length);
    reserve(control_log, length);
    encode_record(control_log->pending + control_log->pending_length, record,
                  control_log->end_position, control_log->durable_length);
    control_log->pending_length += length;
    control_log->end_position += length;
    ensure(control_log->end_position >= CONTROL_LOG_RECORDS_AT + control_log->pending_length);
}

static enum log_record_type record_type_of(enum log_entry_kind kind)
{
    switch (kind) {
    case LOG_ENTRY_TERM_START:
        return LOG_RECORD_TERM_START;
    case LOG_ENTRY_MEMBERSHIP:
        return LOG_RECORD_MEMBERSHIP;
    case LOG_ENTRY_START_MOVE:
        return LOG_RECORD_START_MOVE;
    case LOG_ENTRY_NOTE:
        return LOG_RECORD_NOTE;
    case LOG_ENTRY_BATCH:
        break; /* stands in a segment */
    }
    unreachable_code();
}

void control_log_append_control(struct control_log *control_log, const struct log_control *control)
{
    require(control->index > control->offset);
    struct log_record record = {
        .type = record_type_of(control->kind),
        .term = control->term,
        .index = control->index,
        .offset = control->offset,
        .payload = control->payload,
        .payload_length = control->payload_length,
    };
    /* Every batch names its term, but no batch reveals another kind of entry before it. */
    control_log->pending_goes_first =
        control_log->pending_goes_first || control->kind != LOG_ENTRY_TERM_START;
    control_log_append(control_log, &record);
}

static struct log_record start_record(const struct log_history *history, enum log_record_type type)
{
    require(history->first_index > history->first_offset);
    return (struct log_record){
        .type = type,
        .term = history->prefix_term,
        .index = history->first_index - 1,
        .offset = history->first_offset,
    };
}

static void append_prefix_membership(struct control_log *control_log,
                                     const struct log_history *history)
{
    const struct log_control *membership = &history->prefix_membership;
    if (membership->payload_length > 0) {
        ensure(membership->index < history->first_index);
        struct log_record record = {
            .type = LOG_RECORD_PREFIX_MEMBERSHIP,
            .term = membership->term,
            .index = membership->index,
            .offset = membership->offset,
            .payload = membership->payload,
            .payload_length = membership->payload_length,
        };
        control_log_append(control_log, &record);
    }
}

void control_log_append_start(struct control_log *control_log, const struct log_history *history)
{
    require(history->start_offset >= history->first_offset);
    struct log_record record = start_record(history, LOG_RECORD_LOG_START);
    uint8_t payload[CONTROL_LOG_START_PAYLOAD_BYTES];
    put_uint64(payload, history->start_offset);
    record.payload = payload;
    record.payload_length = sizeof(payload);
    control_log_append(control_log, &record);
}

void control_log_append_reset(struct control_log *control_log, const struct log_history *history,
                              bool unfinished)
{
    require(history->start_offset == history->first_offset || !unfinished);
    struct log_record record = start_record(history, LOG_RECORD_RESET);
    uint8_t payload[CONTROL_LOG_RESET_PAYLOAD_BYTES] = {unfinished ? 1 : 0};
    record.payload = payload;
    record.payload_length = sizeof(payload);
    control_log_append(control_log, &record);
    append_prefix_membership(control_log, history);
}

struct buf *control_log_take(struct control_log *control_log, uint64_t *position)
{
    if (control_log->pending_length == 0) {
        return NULL;
    }
    struct buf *content = buf_new(control_log->pending_length);
    memcpy(content->data, control_log->pending, control_log->pending_length);
    content->length_bytes = control_log->pending_length;
    ensure(control_log->end_position >= CONTROL_LOG_RECORDS_AT + control_log->pending_length);
    *position = control_log->end_position - control_log->pending_length;
    memory_free(control_log->pending);
    control_log->pending = NULL;
    control_log->pending_length = 0;
    control_log->pending_capacity = 0;
    control_log->pending_goes_first = false;
    return content;
}

static void encode_slot(uint8_t *slot, const struct log_checkpoint *checkpoint, uint64_t position)
{
    require(checkpoint->sequence > 0 && position == (checkpoint->sequence % 2) * LOG_SECTOR_BYTES);
    uint8_t *at = slot + 4;
    at = put_uint64(at, checkpoint->sequence);
    at = put_uint64(at, checkpoint->control_log_length);
    at = put_uint64(at, checkpoint->segment_base);
    at = put_uint64(at, checkpoint->position);
    at = put_uint64(at, checkpoint->offset);
    at = put_uint64(at, (uint64_t)checkpoint->max_timestamp);
    at = put_uint64(at, checkpoint->max_timestamp_offset);
    ensure(at == slot + CONTROL_LOG_SLOT_BYTES);
    put_uint32(slot, control_log_slot_crc(position, slot));
}

struct buf *control_log_take_checkpoint(struct control_log *control_log,
                                        const struct log_checkpoint *checkpoint, uint64_t *position)
{
    require(control_log->durable_length >= CONTROL_LOG_RECORDS_AT);
    require(checkpoint->segment_base <= checkpoint->offset);
    struct log_checkpoint next = *checkpoint;
    next.sequence = ++control_log->checkpoint_sequence;
    next.control_log_length = control_log->durable_length;
    *position = (next.sequence % 2) * LOG_SECTOR_BYTES;
    ensure(next.sequence > 0);
    struct buf *slot = buf_new(CONTROL_LOG_SLOT_BYTES);
    encode_slot(slot->data, &next, *position);
    slot->length_bytes = CONTROL_LOG_SLOT_BYTES;
    return slot;
}

struct buf *control_log_encode(const struct control_log_state *state)
{
    const struct log_history *history = &state->history;
    struct control_log control_log = {.end_position = CONTROL_LOG_RECORDS_AT,
                                      .durable_length = CONTROL_LOG_RECORDS_AT};
    control_log_append(&control_log, &(struct log_record){.type = LOG_RECORD_FORMAT,
                                                          .term = CONTROL_LOG_FORMAT_VERSION});
    control_log_append(&control_log, &(struct log_record){.type = LOG_RECORD_HARD_STATE,
                                                          .term = state->term,
                                                          .index = state->vote});
    control_log_append_reset(&control_log, history, state->reset_unfinished);
    control_log_append_start(&control_log, history);
    for (size_t i = 0; i < history->control_count; i++) {
        control_log_append_control(&control_log, &history->controls[i]);
    }
    ensure(control_log.pending_length > 0);
    struct buf *content = buf_new(CONTROL_LOG_RECORDS_AT + control_log.pending_length);
    memset(content->data, 0, CONTROL_LOG_RECORDS_AT);
    memcpy(content->data + CONTROL_LOG_RECORDS_AT, control_log.pending, control_log.pending_length);
    content->length_bytes = CONTROL_LOG_RECORDS_AT + control_log.pending_length;
    if (state->checkpoint.sequence > 0) {
        struct log_checkpoint checkpoint = state->checkpoint;
        checkpoint.control_log_length = content->length_bytes;
        uint64_t position = (checkpoint.sequence % 2) * LOG_SECTOR_BYTES;
        encode_slot(content->data + position, &checkpoint, position);
    }
    control_log_free(&control_log);
    return content;
}

void control_log_free(struct control_log *control_log)
{
    io_file_release(control_log->file);
    memory_free(control_log->pending);
    *control_log = (struct control_log){0};
}

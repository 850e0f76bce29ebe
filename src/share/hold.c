/* SPDX-License-Identifier: Apache-2.0
 *
 * hold.c -- see hold.h.  The numbers of a note are big-endian, with these bytes:
 *
 *     kind 1, offset 8, overdue offset 8, since 8, state epoch 4, is used 1, length 2, group id
 */
#include "share/hold.h"

#include "base/assert.h"
#include "base/min_max.h"

int64_t share_hold_grace_left_ms(const struct share_hold *hold,
                                 const struct share_hold_facts *facts)
{
    if (facts->start_offset >= hold->overdue_offset) {
        return -1;
    }
    return max_i64(facts->grace_ms - max_i64(facts->now_ms - hold->since_ms, 0), 0);
}

bool share_hold_review(struct share_hold *hold, const struct share_hold_facts *facts)
{
    if (hold->offset == SHARE_HOLD_ENDED) {
        return false;
    }
    struct share_hold next = *hold;
    int64_t needed_offset = max_i64(hold->offset, facts->start_offset);
    /* A raised retention.ms makes records young again. */
    int64_t overdue_offset =
        hold->overdue_offset < facts->expired_offset ? hold->overdue_offset : facts->expired_offset;
    next.is_used = hold->is_used || facts->has_fetched;
    if (needed_offset < overdue_offset && share_hold_grace_left_ms(hold, facts) == 0) {
        needed_offset = next.is_used ? overdue_offset : SHARE_HOLD_ENDED;
    }
    if (needed_offset >= overdue_offset) {
        bool is_overdue = needed_offset < facts->expired_offset;
        next.overdue_offset = is_overdue ? facts->expired_offset : 0;
        next.since_ms = is_overdue ? facts->now_ms : 0;
        next.is_used = false;
    }
    if (hold->offset < facts->expired_offset) {
        next.offset = needed_offset;
    } else if (hold->offset > facts->start_offset) { /* takes up the records that are young again */
        next.offset = max_i64(facts->start_offset, facts->expired_offset);
    }
    bool has_changed = next.offset != hold->offset || next.overdue_offset != hold->overdue_offset ||
                       next.is_used != hold->is_used;
    *hold = next;
    return has_changed;
}

struct share_hold share_hold_begin(const struct share_hold *before, int32_t state_epoch,
                                   const struct share_hold_facts *facts)
{
    bool has_overdue = before != NULL && before->offset < facts->expired_offset;
    struct share_hold hold =
        has_overdue ? *before : (struct share_hold){.offset = facts->expired_offset};
    hold.offset = max_i64(hold.offset, facts->start_offset);
    hold.state_epoch = state_epoch;
    if (has_overdue) { /* resets in quick succession could evade the reviews of retention */
        (void)share_hold_review(&hold, facts);
    }
    return hold;
}

void share_hold_encode(struct wire_string group_id, const struct share_hold *hold,
                       struct wire_writer *writer)
{
    require(group_id.length > 0 && group_id.length <= SHARE_HOLD_GROUP_ID_BYTES_MAX);
    wire_write_int8(writer, SHARE_HOLD_NOTE_KIND);
    wire_write_int64(writer, hold->offset);
    wire_write_int64(writer, hold->overdue_offset);
    wire_write_int64(writer, hold->since_ms);
    wire_write_int32(writer, hold->state_epoch);
    wire_write_bool(writer, hold->is_used);
    wire_write_int16(writer, (int16_t)group_id.length);
    wire_write_raw(writer, group_id.data, (size_t)group_id.length);
}

bool share_hold_decode(struct wire_string *group_id, struct share_hold *hold,
                       struct wire_cursor *cursor)
{
    int8_t kind = wire_read_int8(cursor);
    hold->offset = wire_read_int64(cursor);
    hold->overdue_offset = wire_read_int64(cursor);
    hold->since_ms = wire_read_int64(cursor);
    hold->state_epoch = wire_read_int32(cursor);
    hold->is_used = wire_read_bool(cursor);
    group_id->length = wire_read_int16(cursor);
    if (kind != SHARE_HOLD_NOTE_KIND || hold->offset < SHARE_HOLD_REMOVED || hold->since_ms < 0 ||
        group_id->length <= 0 || group_id->length > SHARE_HOLD_GROUP_ID_BYTES_MAX) {
        return false;
    }
    group_id->data = (const char *)wire_read_raw(cursor, (size_t)group_id->length);
    return cursor->error == NULL;
}

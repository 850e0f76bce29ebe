/* SPDX-License-Identifier: Apache-2.0
 *
 * hold.h -- how far one share group keeps retention from deleting the records of one partition
 * (docs/internals/design/queues.md).
 *
 * Every replica applies retention, but only the leader knows the unfinished records.  So the leader
 * replicates a hold as a note in the partition's log.  A hold lags behind the group's start offset
 * until it is in retention's way, so a group that keeps up costs one note in each retention period.
 *
 * An unfinished record that retention would delete is overdue, and begins a grace period, of which
 * operators are warned.  When the period ends, the hold gives up the records that were overdue at
 * its beginning.  If no member has fetched during the whole period, the group is not in use, and
 * its hold ends altogether.
 *
 * A hold never takes up a record that is overdue already, and a reset of the group does not renew
 * the period.  So whatever readers do, a record outlasts its retention by at most two periods.  For
 * a record that arrives with an old timestamp, they count from the end of its own hold.
 *
 * Locality: plain data.
 */
#ifndef SHARE_HOLD_H
#define SHARE_HOLD_H

#include "wire/cursor.h"
#include "wire/writer.h"

#define SHARE_HOLD_NOTE_KIND 17
/* A note has at most 512 bytes, and names its group. */
#define SHARE_HOLD_GROUP_ID_BYTES_MAX 400
/* In place of an offset: */
#define SHARE_HOLD_ENDED INT64_MAX /* until a member fetches again */
#define SHARE_HOLD_REMOVED (-1)    /* only in a note: replicas forget the group */

struct share_hold {
    int64_t offset;         /* retention spares this offset and all later ones */
    int64_t overdue_offset; /* the records below were overdue at since_ms; 0: no grace period */
    int64_t since_ms;       /* beginning of the grace period */
    int32_t state_epoch;    /* of the share-partition; a reset gives it another one */
    bool is_used;           /* a member has fetched in the grace period */
};

/* The leader's knowledge when retention visits the partition. */
struct share_hold_facts {
    int64_t start_offset;   /* of the group: its first unfinished record */
    int64_t expired_offset; /* without holds, retention would delete all records below */
    int64_t now_ms;
    int64_t grace_ms;
    bool has_fetched; /* a member has, since the group's last note */
};

/* Returns the hold for a state of the group that is new, or was reset, or is in use again.
 * before: the group's hold so far, or NULL. */
struct share_hold share_hold_begin(const struct share_hold *before, int32_t state_epoch,
                                   const struct share_hold_facts *facts);
/* Brings the hold up to date.  Returns true when it has changed, and needs a note. */
bool share_hold_review(struct share_hold *hold, const struct share_hold_facts *facts);
/* Returns the time until unfinished records are given up, or -1 when none is overdue. */
int64_t share_hold_grace_left_ms(const struct share_hold *hold,
                                 const struct share_hold_facts *facts);

/* Writes a note.  A snapshot is a row of such notes. */
void share_hold_encode(struct wire_string group_id, const struct share_hold *hold,
                       struct wire_writer *writer);
/* The id lies in the cursor's bytes.  Returns false for an invalid note. */
bool share_hold_decode(struct wire_string *group_id, struct share_hold *hold,
                       struct wire_cursor *cursor);

#endif

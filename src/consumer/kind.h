/* SPDX-License-Identifier: Apache-2.0
 *
 * kind.h -- the operations in which the kinds of groups differ.
 *
 * All kinds share one name space, and the table, offsets, deletion and expiry around them.  A group
 * is classic until consumer_group_become() gives it the live layer of another kind.  The other
 * kinds store themselves through the journal (journal.c) as kept records (kept.c).
 * While such a group has members, its state is STABLE, and otherwise EMPTY.
 *
 * A new kind is a value of enum consumer_group_type, a struct group_kind and its row in
 * kinds/kind_table.c.  This folder names no kind, and reaches each through its struct group_kind.
 *
 * Private: for this folder and the kinds.
 */
#ifndef CONSUMER_KIND_H
#define CONSUMER_KIND_H

#include "consumer/consumer.h"
#include "consumer/progress.h"

struct modern_group;
struct kept_record;
struct wire_batch_writer;

/* The requests of classic members in a group of another kind. */
struct classic_requests {
    void (*join)(struct modern_group *modern, struct consumer_join *join);
    void (*sync)(struct modern_group *modern, struct consumer_sync *sync);
    enum wire_error (*heartbeat)(struct modern_group *modern, struct wire_string member_id,
                                 struct wire_string instance_id, int32_t generation);
    enum wire_error (*leave)(struct modern_group *modern, struct wire_string member_id,
                             struct wire_string instance_id);
};

struct group_kind {
    enum consumer_group_type type;
    const char *name;           /* the type in ListGroups */
    const char *protocol_type;  /* NULL: the members choose it */
    bool takes_classic_members; /* false: JoinGroup and its siblings are refused */
    bool takes_offsets;         /* false: OffsetCommit and OffsetDelete are refused */

    /* A bit for each of the kind's record types, by the form of its key. */
    uint32_t group_keys; /* the group's id */
    uint32_t named_keys; /* the group's id and a name */

    /* ---- The live layer ---- */

    /* Makes it from the kept records.  Returns false when some are invalid. */
    bool (*restore)(struct consumer_group *group);
    /* Frees it and writes nothing.  Only consumer_group_drop_kind() calls this. */
    void (*destroy)(struct consumer_group *group);
    /* Runs when the time of consumer_group_wake_at() has come, and sets group->due_ms anew. */
    void (*check_deadlines)(struct consumer_group *group);
    /* Checks the member and its epoch in a commit that names a member.  A kind that takes no
     * offsets needs neither this nor subscribes. */
    enum wire_error (*check_commit)(struct consumer_group *group,
                                    const struct consumer_commit *commit);
    /* Returns true when a member may read the topic.  NULL for classic groups (subscription.c). */
    bool (*subscribes)(const struct consumer_group *group, struct wire_string topic);
    /* Returns true when it has taken over the request for an empty group, and submits it again once
     * state outside the table is gone.  May be NULL. */
    bool (*prepare_deletion)(struct consumer_group *group, struct consumer_group_delete *deletion);
    /* Runs in every search for expired groups.  Returns false to keep the group.  May be NULL. */
    bool (*may_expire)(struct consumer_group *group);

    /* ---- Classic members ---- */

    /* Responds to the waiting ones and forgets them all.  Only the classic kind has this. */
    void (*dismiss)(struct consumer_group *group, enum wire_error error);
    /* NULL: the kind is classic, or takes no classic members. */
    const struct classic_requests *classic_requests;
    /* Makes a group without members classic for a JoinGroup.  NULL when the kind is classic, or
     * takes no offsets. */
    void (*downgrade_empty)(struct consumer_group *group);
    /* Makes the group classic if all its members are, and adds the records that say so.  Returns
     * false when the group keeps its kind.  May be NULL. */
    bool (*try_downgrade)(struct consumer_group *group, struct wire_batch_writer *batch);

    /* ---- Views ---- */

    /* Fills in state, protocol and member_count, which borrow from the group. */
    void (*view_head)(const struct consumer_group *group, struct consumer_group_view *view);
    /* Returns false when the arena is exhausted.  NULL: the view has no members. */
    bool (*view_members)(const struct consumer_group *group, struct arena *arena,
                         struct consumer_group_view *view);
    bool (*walk_members)(const struct consumer_group *group,
                         const struct consumer_progress_visitor *visitor, void *context);

    /* ---- The journal; NULL for classic groups ---- */

    /* Adds the records and tombstones that have changed since the last write began. */
    void (*write_changes)(struct consumer_group *group, struct wire_batch_writer *batch);
    /* Notes that any record may have changed, because a write has failed. */
    void (*note_all)(struct consumer_group *group);
    /* Returns false when a kept record of one of the kind's types needs a tombstone. */
    bool (*is_live)(const struct consumer_group *group, const struct kept_record *kept);
};

static inline bool group_kind_has_record(const struct group_kind *kind, int type)
{
    return type >= 0 && type < 32 && ((kind->group_keys | kind->named_keys) >> type & 1) != 0;
}

/* Returns NULL when no kind keeps records of this type. */
const struct group_kind *group_kind_of_record(const struct consumer_table *table, int type);

/* Changes the kind of a classic group without members.  The caller makes the live layer. */
void consumer_group_become(struct consumer_group *group, const struct group_kind *kind);
/* Frees the live layer of any other kind, and makes the group classic.  Writes nothing. */
void consumer_group_drop_kind(struct consumer_group *group);
/* The same, and deletes the kept records of that kind. */
void consumer_group_delete_kind(struct consumer_group *group);
/* Makes the live layer for a new coordinator.  Returns false when some records are invalid. */
bool consumer_group_restore_kind(struct consumer_group *group);

#endif

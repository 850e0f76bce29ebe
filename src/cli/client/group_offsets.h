/* SPDX-License-Identifier: Apache-2.0
 *
 * group_offsets.h -- reads, writes and deletes the offsets of groups at their coordinators.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_GROUP_OFFSETS_H
#define CLI_CLIENT_GROUP_OFFSETS_H

#include "cli/client/coordinators.h"

#define GROUPS_PER_REQUEST_MAX 100

struct group_offset {
    const char *topic;
    int32_t partition;
    int64_t offset;
    struct wire_string metadata;   /* of a consumer group */
    struct wire_bytes share_state; /* of a share group in a back-up */
    bool has_epoch;                /* in a fetched commit */
    const int32_t *new_epoch;      /* the leader epoch to commit; NULL: none */
    bool has_mirror_mark;          /* see wire/mirrored_commit.h */
    int16_t error;
};

struct group_offsets {
    struct wire_string group;
    struct group_offset *items;
    int32_t count;
    int16_t error; /* of the whole group */
};

/* Fills up to GROUPS_PER_REQUEST_MAX groups, whose names are set, in the client's memory.
 * needs_stable: a commit in an open transaction is an error.  Returns false
 * with the client's error. */
bool group_offsets_fetch(struct admin_client *admin, struct admin_broker *coordinator,
                         struct group_offsets *groups, int32_t count, bool needs_stable);

enum group_offsets_change {
    GROUP_OFFSETS_COMMIT,       /* OffsetCommit, for a group without members */
    GROUP_OFFSETS_DELETE,       /* OffsetDelete */
    GROUP_OFFSETS_ALTER_SHARE,  /* AlterShareGroupOffsets */
    GROUP_OFFSETS_DELETE_SHARE, /* DeleteShareGroupOffsets, for the whole topics of the items */
};

/* Sorts the items by topic and partition, sends them in one request, and sets all errors.  The
 * broker may take some items and refuse others.  coordinator: as in coordinators_call().  Returns
 * the error of the group, or else the first of an item. */
int16_t group_offsets_try_change(struct admin_client *admin, enum group_offsets_change change,
                                 struct group_offsets *offsets, int32_t *coordinator);
/* Does the same.  Returns false after a message for an error of the group; the caller reports the
 * errors of items. */
bool group_offsets_change_each(struct admin_client *admin, enum group_offsets_change change,
                               struct group_offsets *offsets, int32_t *coordinator);
/* Does the same, and returns false after a message for any error. */
bool group_offsets_change_all(struct admin_client *admin, enum group_offsets_change change,
                              struct group_offsets *offsets, int32_t *coordinator);

#endif

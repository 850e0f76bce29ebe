/* SPDX-License-Identifier: Apache-2.0
 *
 * list.h -- the objects that hold the remote tier of a partition, as its Raft log has named them.
 *
 * The list is applied state: the same notes and moved starts give the same list on every replica.
 * An object counts only while it is in the list (docs/internals/design/archive.md).
 *
 * Invariants: the objects follow each other without a gap, the first one holds the start offset,
 * and the leader epochs never fall.
 *
 * Does no I/O.  Locality: plain data.
 */
#ifndef ARCHIVE_LIST_H
#define ARCHIVE_LIST_H

#include "archive/object.h"

/* A leader adds no more objects, so that the snapshot can be sent to a follower. */
#define ARCHIVE_LIST_OBJECTS_MAX 1000000

struct archive_entry {
    struct archive_object object;
    int64_t
        uploaded_ms; /* the age of batches without a timestamp counts from here; 0: it has none */
    int32_t leader_epoch; /* of all its batches: an object of this list never spans two terms */
};

/* Where a function takes a const list, NULL stands for a partition that was never tiered. */
struct archive_list {
    struct archive_entry *entries;
    size_t count;
    size_t capacity;
    int64_t start_offset;    /* records below are deleted */
    uint64_t bytes;          /* of all objects */
    uint64_t config_version; /* the highest one in any note */
};

/* The first byte of a partition's note: append only. */
enum archive_note_kind {
    ARCHIVE_NOTE_RESET = 1,   /* makes the list, or empties it */
    ARCHIVE_NOTE_OBJECT,      /* adds an object that is in the archive */
    ARCHIVE_NOTE_REPLACEMENT, /* of a lost object */
};

struct archive_note {
    enum archive_note_kind kind;
    uint64_t config_version;    /* cluster_tier_config_version() at the leader */
    int64_t start_offset;       /* RESET: of the log */
    struct archive_entry entry; /* OBJECT and REPLACEMENT */
};

void archive_note_encode(const struct archive_note *note, struct wire_writer *writer);
/* Returns false when the bytes are no valid note of these kinds. */
bool archive_note_decode(struct archive_note *note, const uint8_t *data, size_t length);

/* Applies a committed note.  Ignores an object that does not continue the list, or whose records
 * were deleted during its upload. */
void archive_list_apply(struct archive_list **list, const struct archive_note *note);
/* Applies a moved start, and drops the objects below it.  Accepts NULL. */
void archive_list_move_start(struct archive_list *list, int64_t start_offset);
void archive_list_free(struct archive_list *list);

void archive_list_encode(const struct archive_list *list, struct wire_writer *writer);
/* Returns NULL, and fails the cursor, when the bytes are no valid list. */
struct archive_list *archive_list_decode(struct wire_cursor *cursor);

/* ---- Queries; entries are borrowed until the next change ---- */

static inline size_t archive_list_count(const struct archive_list *list)
{
    return list != NULL ? list->count : 0;
}

static inline uint64_t archive_list_bytes(const struct archive_list *list)
{
    return list != NULL ? list->bytes : 0;
}

/* Returns the offset behind the last object, or 0 when there is none. */
int64_t archive_list_end(const struct archive_list *list);
/* Returns the object that holds the offset, or NULL. */
const struct archive_entry *archive_list_find(const struct archive_list *list, int64_t offset);
/* Returns true when the object with these parts of a key (archive_key_parse) is in the list. */
bool archive_list_has(const struct archive_list *list, const struct archive_object *object);
/* Returns the first object that ends after from_offset and has a record at or after the time, or
 * NULL. */
const struct archive_entry *archive_list_find_time(const struct archive_list *list,
                                                   int64_t from_offset, int64_t timestamp_ms);
/* Finds the largest leader epoch up to the given one, and where it ends in the list.  The last
 * epoch may go on in the local log.  Returns false when the list has no such epoch. */
bool archive_list_epoch_end(const struct archive_list *list, int32_t epoch, int32_t *epoch_found,
                            int64_t *end_offset);
/* Returns the end of the oldest objects that retention deletes, or 0.  A negative limit is none.
 * later_bytes: size of the records behind the last object. */
int64_t archive_list_expired_end(const struct archive_list *list, int64_t retention_ms,
                                 int64_t retention_bytes, uint64_t later_bytes, int64_t now_ms);

#endif

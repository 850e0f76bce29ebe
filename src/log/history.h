/* SPDX-License-Identifier: Apache-2.0
 *
 * history.h -- the control entries of a log in memory, and the conversion between Raft indexes and
 * Kafka offsets that follows from them.
 *
 *     raft index = kafka offset + number of control entries before it + 1
 *
 * A sorted array holds the control entries, as there is only one for each change of leader, of
 * members or of the start, and for each note.  Entries before the log's start are dropped, except
 * for the newest membership.  Their number follows from the recorded start (first_index - 1 -
 * first_offset).
 *
 * Not here: the file with these entries (log/control_log.h), batches.
 *
 * Locality: plain data.
 */
#ifndef LOG_HISTORY_H
#define LOG_HISTORY_H

#include "log/entry.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LOG_MEMBERSHIP_BYTES_MAX 512

struct log_control {
    uint64_t index;
    uint64_t term;
    uint64_t offset; /* next Kafka offset at the entry */
    enum log_entry_kind kind;
    uint32_t payload_length;
    uint8_t *payload; /* owned; of all kinds but TERM_START */
};

struct log_history {
    uint64_t first_index;         /* of the log */
    uint64_t prefix_term;         /* term of the entry at first_index - 1 */
    uint64_t first_offset;        /* Kafka offset at first_index.  Invariant: < first_index */
    uint64_t start_offset;        /* first offset that readers see.  Invariant: >= first_offset */
    struct log_control *controls; /* ascending; all at or after first_index */
    size_t control_count;
    size_t control_capacity;
    struct log_control prefix_membership; /* index 0 and no payload: none */
};

void log_history_init(struct log_history *history);
void log_history_free(struct log_history *history);

/* Adds a copy of a control entry.  Returns false, and changes nothing, when the entry does not
 * follow the ones before it. */
bool log_history_add(struct log_history *history, const struct log_control *control);
/* Removes the control entries at or after an index.  Returns true when there were any. */
bool log_history_truncate(struct log_history *history, uint64_t from_index);
/* Moves the log's start up: drops the control entries before first_index, except for the newest
 * membership. */
void log_history_trim(struct log_history *history, uint64_t first_index, uint64_t first_offset);
/* Drops everything: the log then begins after index. */
void log_history_reset(struct log_history *history, uint64_t index, uint64_t term, uint64_t offset);
/* Returns the start offset after the moved starts among the entries (after_index, last_index]. */
uint64_t log_history_moved_start(const struct log_history *history, uint64_t after_index,
                                 uint64_t last_index);
void log_history_set_prefix_membership(struct log_history *history,
                                       const struct log_control *control);

/* Returns the number of control entries in the whole log with an index <= index.  index is at least
 * first_index - 1. */
uint64_t log_history_controls_through(const struct log_history *history, uint64_t index);
/* Returns the number of control entries before the record at an offset. */
uint64_t log_history_controls_before_offset(const struct log_history *history, uint64_t offset);
uint64_t log_history_index_of_offset(const struct log_history *history, uint64_t offset);
uint64_t log_history_offset_after(const struct log_history *history, uint64_t index);
/* Returns the first control entry at or after an index, or NULL. */
const struct log_control *log_history_at_or_after(const struct log_history *history,
                                                  uint64_t index);
/* Returns the term of a record at an offset: that of the newest control entry before it. */
uint64_t log_history_term_at_offset(const struct log_history *history, uint64_t offset);
uint64_t log_history_last_term(const struct log_history *history);
/* Fills the term spans that cover [first_index, last_index] into starts, at most control_count + 1
 * of them, and returns their number. */
size_t log_history_term_starts(const struct log_history *history, uint64_t last_index,
                               struct log_term_start *starts);
/* Fills in the newest two memberships, newest first, and returns their number. */
size_t log_history_memberships(const struct log_history *history,
                               struct log_membership_entry memberships[2]);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * log_cursor.h -- reads a range of offsets of one partition.
 *
 * A cursor ends in one of three ways, and never because one response was empty.  It waits for
 * elections, downloads and quotas, for up to --timeout-ms at each fetch.  The cursor keeps its
 * response, so its owner may send other requests between two steps.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_LOG_CURSOR_H
#define CLI_CLIENT_LOG_CURSOR_H

#include "cli/client/partitions.h"
#include "cli/client/records.h"
#include "wire/transaction_walk.h"

enum log_cursor_state {
    LOG_CURSOR_READING,
    LOG_CURSOR_COMPLETE, /* the range has no further record */
    LOG_CURSOR_DELETED,  /* the leader's log starts above next_offset, or ends at or below it */
    LOG_CURSOR_FAILED,   /* after a message */
};

struct log_cursor {
    enum log_cursor_state state;
    const struct admin_partition *partition;
    int64_t next_offset;      /* where another cursor would go on */
    int64_t batch_end_offset; /* behind the present batch, at most the end of the range */
    struct records records;   /* has the present batch, record and message */
    bool may_lack_end;        /* the owner may set this; see compacted_end_offset in fetch.h */
    /* The owner may set this if the range ends at or below the last stable offset.
     * log_cursor_next() then skips aborted records. */
    bool reads_committed;
    /* Private: */
    struct transaction_walk aborted;
    bool is_batch_aborted;
    struct admin_client *admin;
    int64_t end_offset;
    int32_t fetch_bytes;
    struct buf *response;
};

/* Sends no request.  fetch_bytes: the size of a fetch, which brings at least one batch. */
void log_cursor_open(struct log_cursor *cursor, struct admin_client *admin,
                     const struct admin_partition *partition, struct offset_range range,
                     int32_t fetch_bytes);
/* Keeps state and next_offset.  Accepts a cursor that is {0} or closed. */
void log_cursor_close(struct log_cursor *cursor);

/* Returns the next record that is no transaction marker, or NULL when the cursor has ended. */
const struct message *log_cursor_next(struct log_cursor *cursor);

/* Skips the rest of the present batch, and goes to the next, which may reach beyond the range on
 * both sides.  Returns false when the cursor has ended. */
bool log_cursor_next_batch(struct log_cursor *cursor);
/* Goes to the batch's next record or marker within the range.  Returns false when the batch has
 * none, or the cursor has ended. */
bool log_cursor_next_in_batch(struct log_cursor *cursor);

#endif

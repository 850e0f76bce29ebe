/* SPDX-License-Identifier: Apache-2.0
 *
 * control_log.h -- the control log: a file with everything a log must remember that is not a record
 * batch.
 *
 * The file begins with two checkpoint slots of one sector each, which are overwritten in turn.
 * Records follow, and are only ever appended:
 *
 *     record: crc32c, type, payload length, durable length, term, index, offset, payload, mark
 *
 * The checksum includes the record's position, so a record is valid only in its own place.
 * "Durable length" is the number of bytes of the file that were durable when the record was made.
 * Damage below the durable length of any valid record or checkpoint is therefore not a torn write.
 * The mark is a last byte that is never zero, so that a write torn at any byte is detected.
 *
 * A checkpoint names the position up to which the segments are durable.  It shortens the scan at
 * open; everything before that position must be there.
 *
 * Not here: what control entries mean for positions (log/history.h).
 *
 * Locality: plain data, used by the owner of the log.
 */
#ifndef LOG_CONTROL_LOG_H
#define LOG_CONTROL_LOG_H

#include "base/buf.h"
#include "io/file.h"
#include "log/history.h"
#include "log/wal/wal_mark.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CONTROL_LOG_NAME "epochs"
#define LOG_SECTOR_BYTES 512
#define CONTROL_LOG_RECORDS_AT (2 * LOG_SECTOR_BYTES)
#define CONTROL_LOG_BYTES_MAX (256u << 20)
#define CONTROL_LOG_RECORD_HEAD_BYTES 40

/* The file holds these numbers: append only. */
enum log_record_type {
    LOG_RECORD_FORMAT = 1, /* first record; term: version of the format */
    LOG_RECORD_HARD_STATE, /* term; index: vote */
    LOG_RECORD_TERM_START, /* term, index, offset */
    LOG_RECORD_MEMBERSHIP, /* term, index, offset, payload */
    /* Term and index of the entry before the first one, offset; payload: start offset. */
    LOG_RECORD_LOG_START,
    LOG_RECORD_TRUNCATE, /* index: first dropped entry; offset: next offset after the truncation */
    /* Like LOG_START, and drops all entries; payload: 1 while the reset is unfinished. */
    LOG_RECORD_RESET,
    LOG_RECORD_PREFIX_MEMBERSHIP, /* newest membership from before the log's start */
    LOG_RECORD_START_MOVE,        /* term, index, offset; payload: new start offset */
    LOG_RECORD_NOTE,              /* term, index, offset, payload */
    LOG_RECORD_TYPES_END,
};

struct log_checkpoint {
    uint64_t sequence; /* 0: no checkpoint */
    uint64_t control_log_length;
    uint64_t segment_base;
    /* All bytes of the segment before this position, and all earlier segments, are durable. */
    uint64_t position;
    uint64_t offset;       /* next Kafka offset at that position */
    int64_t max_timestamp; /* largest timestamp of the segment up to the position */
    uint64_t max_timestamp_offset;
};

/* The open file.  `pending` holds encoded records that wait for the next submit. */
struct control_log {
    size_t pending_length; /* first field, beside others that every turn reads */
    uint8_t *pending;
    struct io_file *file;
    uint64_t end_position; /* end of the file with the pending records */
    uint64_t durable_length;
    uint64_t checkpoint_sequence;
    size_t pending_capacity;
    /* The pending records must be durable before the batches after them, which do not reveal a lost
     * record. */
    bool pending_goes_first;
    struct log_wal_mark wal;
};

/* Result of a replay. */
struct control_log_state {
    uint64_t term;
    uint32_t vote;
    bool reset_unfinished;
    struct log_history history;
    struct log_checkpoint checkpoint;
    /* The file has TRUNCATE records, whose cuts may be missing in the segments. */
    bool was_truncated;
    uint64_t truncated_to;   /* smallest offset that a TRUNCATE record names */
    uint64_t truncated_term; /* largest term of an entry that a TRUNCATE record has dropped */
    uint64_t valid_length;   /* length without a torn write at the end */
    const char *problem;     /* error message and position when the replay failed */
    uint64_t problem_position;
};

/* Replays the content of a control log into state, which the caller frees also after an error.
 * Returns 0 or -EBADMSG. */
int control_log_replay(const uint8_t *data, size_t length, struct control_log_state *state);
void control_log_state_free(struct control_log_state *state);

/* Returns a new buf with the shortest control log that replays to this state. */
struct buf *control_log_encode(const struct control_log_state *state);

/* A record to be appended to `pending`. */
struct log_record {
    enum log_record_type type;
    uint64_t term;
    uint64_t index;
    uint64_t offset;
    const uint8_t *payload;
    uint32_t payload_length;
};
void control_log_append(struct control_log *control_log, const struct log_record *record);
void control_log_append_control(struct control_log *control_log, const struct log_control *control);
/* These functions append a LOG_START or a RESET record for the present history. */
void control_log_append_start(struct control_log *control_log, const struct log_history *history);
void control_log_append_reset(struct control_log *control_log, const struct log_history *history,
                              bool unfinished);
/* Moves the pending records into a new buf, to be written at *position.  Returns NULL when none are
 * pending. */
struct buf *control_log_take(struct control_log *control_log, uint64_t *position);
/* Returns a checkpoint in a new buf, to be written at *position, and gives it the next sequence
 * number. */
struct buf *control_log_take_checkpoint(struct control_log *control_log,
                                        const struct log_checkpoint *checkpoint,
                                        uint64_t *position);
void control_log_free(struct control_log *control_log);

#endif

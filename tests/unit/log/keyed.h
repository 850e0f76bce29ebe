/* SPDX-License-Identifier: Apache-2.0
 *
 * keyed.h -- a log of records with keys, and a list of everything appended to it, with which the
 * log is compared after a compaction.
 *
 * Only one such log exists at a time, on the disk in memory of fake_io.c.
 */
#ifndef TESTS_LOG_KEYED_H
#define TESTS_LOG_KEYED_H

#include "base/prng.h"
#include "log/compaction/compaction.h"

#define KEYED_DIRECTORY "/data/keyed"
#define KEYED_TOMBSTONE (-1)
#define KEYED_NO_KEY UINT32_MAX

/* Used in place of a compression: the batch claims gzip, but its records are not valid. */
#define KEYED_UNREADABLE 8

struct keyed_record {
    uint32_t key;  /* KEYED_NO_KEY: null */
    int32_t value; /* KEYED_TOMBSTONE */
};

/* Empties the list and the disk. */
void keyed_reset(void);
/* Returns the result of log_open(). */
int keyed_open(const struct log_options *options);
void keyed_close(void);
struct log *keyed_log(void);
struct log_stream *keyed_stream(void);

/* Appends one batch.  All its records have timestamp_ms; producer_id -1 means none. */
void keyed_append(const struct keyed_record *records, uint32_t count, int compression,
                  int64_t producer_id, int64_t timestamp_ms);
void keyed_append_term(void);
void keyed_append_membership(void);
/* Makes everything durable and commits it.  Returns false when the disk failed. */
bool keyed_submit(void);

/* Runs a compaction and returns the result that done received. */
int keyed_compact(struct log_compaction *compaction);
/* Allows the log to lack tombstones below the offset. */
void keyed_spend_tombstones(uint64_t offset);

/* Compares the log with the list.  Positions must have no gap, and every record must have been
 * appended.  A record may be missing only if a later one has its key, or as a tombstone that was
 * allowed to go.  Below the compacted offset each key appears once.  Entries up to index at_least
 * must be there. */
void keyed_check(uint64_t at_least);
/* Removes the end of the list that a crash took from the log. */
void keyed_forget_after(uint64_t last_index);

#endif

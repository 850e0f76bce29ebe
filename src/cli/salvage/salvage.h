/* SPDX-License-Identifier: Apache-2.0
 *
 * salvage.h -- prints the records of one replica without a broker, whatever is left of its files.
 *
 * The segments alone do not say where the log begins and ends.  So the other files are read first,
 * and every offset between these bounds is either printed or named as missing.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_SALVAGE_SALVAGE_H
#define CLI_SALVAGE_SALVAGE_H

#include "archive/key.h"
#include "archive/list.h"
#include "io/store.h"
#include "log/control_log.h"

struct salvage {
    const char *directory;  /* absolute */
    int64_t from_offset;    /* the operator wants the records from here on */
    int64_t start_offset;   /* below it the segments hold only deleted or archived records */
    int64_t end_offset;     /* the log had reached at least this offset */
    int64_t *segment_bases; /* of the segment files, ascending */
    size_t segment_count;
    size_t segment_capacity;
    struct control_log_state control;
    struct archive_list *tier; /* NULL: the partition was never tiered */
    struct archive_folder folder;
    bool is_incomplete; /* a message has said what may be missing */
};

/* Names the partition, and fills all fields after from_offset.  Returns false after a message when
 * the directory is not that of a replica. */
bool salvage_read_replica(struct salvage *salvage);
void salvage_free(struct salvage *salvage);

/* Prints the archived records, and raises start_offset behind them.  Without a store it only says
 * which records the segments lack. */
void salvage_print_archive(struct salvage *salvage, struct io_store *store);
void salvage_print_segments(struct salvage *salvage);
void salvage_print_batch(struct salvage *salvage, const struct wire_batch *head,
                         int64_t from_offset);

#endif

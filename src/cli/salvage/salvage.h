/* SPDX-License-Identifier: Apache-2.0
 *
 * salvage.h -- prints the records of one replica without a broker, whatever is left of its files.
 *
 * The segments alone do not say where the log begins and ends.  So the other files are read first,
 * and every offset between these bounds is either printed or named in a message.  Records that may
 * be aborted or deleted are printed only if the operator says so, by --keep or --start.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_SALVAGE_SALVAGE_H
#define CLI_SALVAGE_SALVAGE_H

#include "archive/key.h"
#include "archive/list.h"
#include "base/list.h"
#include "base/map.h"
#include "cli/tool/tool.h"
#include "io/store.h"
#include "log/control_log.h"
#include "log/wal/wal_format.h"
#include "replica/commit_checkpoint_file.h"

/* An archived batch below from_offset, of a transaction whose marker has not been read yet. */
struct early_batch {
    struct list_node node;
    struct early_batch *previous; /* of its transaction */
    struct wire_batch head;
    uint8_t data[];
};

struct salvage {
    const char *given_path;
    const char *directory; /* the same without symbolic links */
    int64_t from_offset;   /* the operator wants the records from here on */
    int64_t given_start;   /* of the partition, by --start; -1: none */
    int64_t *kept;         /* the offsets of --keep that have matched no transaction yet */
    size_t kept_count;

    int64_t first_offset;   /* of the partition: below it all records are deleted */
    int64_t start_offset;   /* below it the segments hold only deleted or archived records */
    int64_t end_offset;     /* the log had reached at least this offset */
    int64_t committed_end;  /* records from here on may never have been committed */
    int64_t *segment_bases; /* of the segment files, ascending */
    size_t segment_count;
    size_t segment_capacity;
    struct wal_extent *extents; /* the log's bytes in the write-ahead stream; own their data */
    size_t extent_count;
    size_t extent_capacity;
    struct control_log_state control;
    struct archive_list *tier; /* NULL: the partition was never tiered, or is_snapshot_lost */
    bool is_snapshot_lost;
    bool is_control_log_lost; /* wholly or from some place on */
    struct archive_folder folder;
    bool is_folder_lost; /* with the file `group` */

    struct list early_batches; /* ascending */
    struct map newest_early;   /* by producer id + 1 */
    int64_t printed_end;       /* behind the last printed record */
    long long early_count;     /* of the printed records below from_offset */
    bool skips_archive;        /* some records are only there, and --archive was not given */
    bool is_incomplete;        /* salvage_doubt() was called */
};

/* Says what may be missing or wrong in the output, which makes the exit status 1. */
#define salvage_doubt(salvage, ...) ((salvage)->is_incomplete = true, (void)tool_fail(__VA_ARGS__))

/* Names the partition, and fills the second part of the struct.  Returns false after a message when
 * the directory is not that of a replica. */
bool salvage_read_replica(struct salvage *salvage);
void salvage_free(struct salvage *salvage);

/* Reads what the data directory knows of groups/<id>: fills extents, and returns its entry in the
 * commit checkpoint, or zeros after a doubt.  A directory that was moved aside has no extents, and
 * holds its entry itself. */
struct commit_checkpoint_entry salvage_read_data_directory(struct salvage *salvage);
void salvage_drop_extents(struct salvage *salvage);
/* Maps a segment, or for WAL_CONTROL_LOG the control log, as the broker's next start would find it:
 * with the extents in their places.  A page that the disk cannot read shows as zeros.  The bytes
 * stay until the process ends.  Returns NULL after a message. */
const uint8_t *salvage_map_file(struct salvage *salvage, uint64_t segment_base, size_t *length);
/* Returns the number of such pages so far. */
int salvage_unreadable_pages(void);

/* Prints the archived records, and raises start_offset behind them.  If they end before
 * from_offset, it leaves early_batches to salvage_print_segments().  Without a store it only says
 * which records the segments lack. */
void salvage_print_archive(struct salvage *salvage, struct io_store *store);
void salvage_drop_early_batches(struct salvage *salvage);
void salvage_print_segments(struct salvage *salvage);
void salvage_print_batch(struct salvage *salvage, const struct wire_batch *head,
                         int64_t from_offset);

#endif

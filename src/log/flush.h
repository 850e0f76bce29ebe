/* SPDX-License-Identifier: Apache-2.0
 *
 * flush.h -- the ordered steps of one group commit, with references on everything they touch.
 *
 * submit.c fills a flush on the shard, then seals it.  The flusher thread of the io module carries
 * it out, or log_close() does.  The vectors are then cleared and reused.
 *
 * Locality: the shard; the flusher thread reads the flush between submit and done.
 */
#ifndef LOG_FLUSH_H
#define LOG_FLUSH_H

#include "io/file_pool.h"
#include "io/progress.h"
#include "log/control_log.h"
#include "log/segment.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LOG_FLUSH_STEP_SLICES_MAX 512 /* slices joined into one write */

/* A segment file that must be created before the steps run. */
struct log_creation {
    struct log_segment *segment; /* a reference */
    char *path;                  /* owned */
    char *spare_path;            /* of the file that gets this name; owned; NULL: none */
    uint32_t spare_bytes;
    struct io_file *file; /* the created file */
};

/* The vectors keep their memory for the next flush. */
struct log_flush {
    struct io_flush_step *steps;
    struct log_segment *
        *step_segments;  /* segment whose file the step uses; NULL: step.file is set already */
    size_t *step_slices; /* first slice of each step */
    size_t step_count;
    size_t step_capacity;
    struct buf_slice *slices; /* each with a reference on its buf */
    size_t slice_count;
    size_t slice_capacity;
    struct log_segment **segments; /* segments to sync at the end; references */
    size_t segment_count;
    size_t segment_capacity;
    struct control_log **control_logs; /* to sync at the end; their logs outlive the flush */
    size_t control_log_count;
    size_t control_log_capacity;
    /* Directories of created files; borrowed from logs, which outlive the flush. */
    const char **directories;
    size_t directory_count;
    size_t directory_capacity;
    struct log_creation *creations;
    size_t creation_count;
    size_t creation_capacity;
    uint64_t number;    /* sequence number of the flush */
    uint64_t write_end; /* position behind the newest log_flush_write() */
    uint64_t bytes;
};

void log_flush_write(struct log_flush *flush, struct log_segment *segment, struct io_file *file,
                     uint64_t position, const struct buf_slice *slice);
/* Adds the write of a WAL record, to which log_flush_extend() adds slices.  Its bytes do not count
 * in `bytes`. */
void log_flush_begin_wal_record(struct log_flush *flush, struct io_file *file, uint64_t position);
void log_flush_extend(struct log_flush *flush, struct buf_slice slice);
uint64_t log_flush_step_bytes(const struct log_flush *flush, size_t place);
/* Leaves a write out of the sealed flush. */
void log_flush_skip(struct log_flush *flush, size_t place);
void log_flush_truncate(struct log_flush *flush, struct log_segment *segment, uint64_t size_bytes);
/* Adds a sync between two steps: the later steps must not reach the disk before the earlier ones.
 */
void log_flush_barrier(struct log_flush *flush, struct log_segment *segment, struct io_file *file);
/* These functions add a sync at the end; the caller names each file only once. */
void log_flush_sync_segment(struct log_flush *flush, struct log_segment *segment);
void log_flush_sync_control_log(struct log_flush *flush, struct control_log *control_log);
/* Takes over spare_path, which only a recycled segment has. */
void log_flush_create(struct log_flush *flush, struct log_segment *segment, const char *directory,
                      char *spare_path);

/* Creates the missing files and makes their names durable.  May block.  Each file counts in
 * progress, which may be NULL. */
int log_flush_make_files(struct log_flush *flush, struct io_file_pool *files,
                         _Atomic uint64_t *progress);
/* Hands the created files to their segments. */
void log_flush_adopt_files(struct log_flush *flush);
/* Adds the final syncs, for a flush without a WAL record. */
void log_flush_sync_files(struct log_flush *flush);
/* Sets the pointers of the steps. */
void log_flush_seal(struct log_flush *flush);
/* Carries out a sealed flush in the calling thread.  May block. */
int log_flush_run(struct log_flush *flush);
/* Drops all references and keeps the vectors. */
void log_flush_clear(struct log_flush *flush);
void log_flush_free(struct log_flush *flush);

#endif

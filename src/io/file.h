/* SPDX-License-Identifier: Apache-2.0
 *
 * file.h -- files and directories: the blocking calls, the durable writes of a shard, and the
 * thread that takes blocking work off the loop.
 *
 * There are three ways in.  io_file_* block: call them at start, or inside a work.
 * io_flush_submit() gives an ordered list of writes and syncs to the loop's flusher thread.
 * io_work_submit() runs a function on the loop's worker thread, io_long_work_submit() on another.
 *
 * A failed write or sync is final: its flush fails, and all later ones fail without touching the
 * disk, because the content of the kernel's cache is unknown then.  Nothing is retried.
 */
#ifndef IO_FILE_H
#define IO_FILE_H

#include "base/buf.h"
#include "base/list.h"
#include "io/loop.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* An open file with an atomic reference count.  The last release closes the file. */
struct io_file;

#define IO_MEDIUM_ALIGNMENT 4096

enum io_open_mode {
    IO_OPEN_READ,        /* must exist */
    IO_OPEN_READ_MEDIUM, /* must exist; reads bypass the page cache if the file system allows it:
                            positions, lengths and memory are multiples of IO_MEDIUM_ALIGNMENT, and
                            a short read means the end of the file */
    IO_OPEN_WRITE,       /* must exist; read and write */
    IO_OPEN_CREATE,      /* read and write, created when missing */
    IO_OPEN_CREATE_NEW,  /* must not exist */
};

/* All paths are absolute or relative to the process's directory; files are made 0600, directories
 * 0700, symbolic links are not followed in the last component. Results: 0, or a negative errno.
 * Locality: any thread that may block. */
int io_file_open(struct io_file **file, const char *path, enum io_open_mode mode);
struct io_file *io_file_reference(struct io_file *file);
void io_file_release(struct io_file *file); /* accepts NULL */
int io_file_size(const struct io_file *file, uint64_t *size);
/* Gets the time of the last change of the file's bytes, by the wall clock of that moment. */
int io_file_modified_ms(const struct io_file *file, int64_t *modified_ms);
/* Sets that time, for copied or rewritten bytes, which are no newer than the original. */
int io_file_set_modified_ms(struct io_file *file, int64_t modified_ms);
/* Reads until length or the end of the file; *done is the number of bytes read. */
int io_file_read(const struct io_file *file, uint64_t position, void *data, size_t length,
                 size_t *done);
/* Writes everything or fails. */
int io_file_write(struct io_file *file, uint64_t position, const void *data, size_t length);
int io_file_truncate(struct io_file *file, uint64_t size);
/* After a failure, every later sync of this file fails, on whichever thread. */
int io_file_sync(struct io_file *file);
/* Reads only what the page cache holds, without waiting for the disk; *done may be short.  Callable
 * on the loop. */
int io_file_read_cached(const struct io_file *file, uint64_t position, void *data, size_t length,
                        size_t *done);

int io_directory_make(const char *path); /* 0 also when it, or what it links to, exists */
int io_directory_sync(const char *path);
int io_path_rename(const char *from, const char *to);
int io_path_remove(const char *path);           /* file; 0 also when missing */
int io_directory_remove_tree(const char *path); /* 0 also when missing */
bool io_path_exists(const char *path);
/* Calls visit for every entry but "." and ".."; stops when it returns false. */
int io_directory_list(const char *path, bool (*visit)(const char *name, void *context),
                      void *context);
/* Reads a small file that the operator has named.  Unlike data, it may be a symbolic link, as the
 * secrets of Kubernetes are. */
int io_path_read_linked(const char *path, size_t size_max, struct buf **content);
/* Read a small file whole into a new buf, and replace one: write a new file, sync, rename, and sync
 * the directory. */
int io_path_read(const char *path, size_t size_max, struct buf **content);
int io_path_replace(const char *path, const void *content, size_t length);
/* An exclusive lock on a file (made when missing) held until the process ends; -EWOULDBLOCK when
 * another process has it. */
int io_path_lock(const char *path);
/* The space of the file system that holds path, with the limits of quotas for this process. */
struct io_free_space {
    uint64_t free_bytes;     /* UINT64_MAX: not known; Kafka's -1 as a signed number */
    uint64_t total_bytes;    /* of the file system; likewise */
    uint64_t unusable_bytes; /* of the total: reserved for root, or beyond a quota */
    uint64_t free_files;     /* UINT64_MAX: not limited */
};
int io_path_free_space(const char *path, struct io_free_space *room);
/* Makes a file that occupies this many bytes of the disk until it is removed.  Returns -EOPNOTSUPP
 * when the file system cannot do that. */
int io_path_hold(const char *path, uint64_t bytes);
/* Makes sure that nobody will see a later overwriting of the file, and drops its cached pages.
 * Returns -EBUSY while the file is open elsewhere, has a second name, or has a page in a socket.
 * Returns -EOPNOTSUPP on a file system where overwriting gains nothing or cannot be proven safe. */
int io_path_reclaim(const char *path);

/* One step of a flush. */
struct io_flush_step {
    enum { IO_FLUSH_WRITE, IO_FLUSH_TRUNCATE, IO_FLUSH_SYNC, IO_FLUSH_SYNC_DIRECTORY } kind;
    struct io_file *file;           /* borrowed until the flush is done; NULL for SYNC_DIRECTORY */
    const char *path;               /* SYNC_DIRECTORY only; borrowed likewise */
    uint64_t position;              /* WRITE: where; TRUNCATE: the new size */
    const struct buf_slice *slices; /* WRITE: gathered in order; borrowed likewise */
    uint32_t slice_count;
    bool is_unread;    /* WRITE: no reader is expected, so large data may leave the page cache */
    bool is_overwrite; /* WRITE: replaces old bytes that are not in the page cache */
};

static inline bool io_flush_step_syncs(const struct io_flush_step *step)
{
    return step->kind == IO_FLUSH_SYNC || step->kind == IO_FLUSH_SYNC_DIRECTORY;
}

struct io_flush {
    struct list_node node; /* the loop's */
    const struct io_flush_step *steps;
    uint32_t step_count;
    bool is_parallel;                     /* may run beside other flushes, and overtake them */
    int result;                           /* 0 or a negative errno, set before done */
    uint64_t begin_ns;                    /* by io_clock_ns() */
    uint64_t duration_ns;                 /* from start to end of the flush */
    uint64_t sync_ns;                     /* the part of that time in syncs */
    _Atomic uint64_t *progress;           /* counts finished steps; borrowed; NULL: not counted */
    void (*done)(struct io_flush *flush); /* on the loop's thread */
};

#define IO_FLUSHES_PARALLEL_MAX 24 /* of a loop; further ones wait */

/* The steps of a flush run in order.  Flushes that are not parallel run in the order of submission.
 */
void io_flush_submit(struct io_loop *loop, struct io_flush *flush);

struct io_work {
    struct list_node node; /* the loop's */
    void (*run)(
        struct io_work *work); /* on the worker thread; uses only data that belongs to the work */
    void (*done)(struct io_work *work); /* on the loop's thread */
};

/* Runs a work.  The works of a loop run one after another, in order. */
void io_work_submit(struct io_loop *loop, struct io_work *work);
/* Runs a work that may take long, and that no client waits for, on a thread of its own beside the
 * other works. */
void io_long_work_submit(struct io_loop *loop, struct io_work *work);
/* Runs a work that syncs files beside the flushes.  It has a thread of its own, because a flush may
 * wait for it. */
void io_sync_work_submit(struct io_loop *loop, struct io_work *work);
/* Runs a work that only computes, and that unauthenticated clients can cause, such as the check of
 * a password.  Such works run in order on a thread of low priority, which starts with the first of
 * them. */
void io_compute_submit(struct io_loop *loop, struct io_work *work);
/* Runs each item once, several at the same time, and returns when all are done.  Call this in a
 * work; data that the items share must allow it.  A disk combines flushes that wait at the same
 * time. */
void io_run_side_by_side(void (*run)(void *item), void *const *items, uint32_t count);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * file_pool.h -- keeps the descriptors of many files by recent use, and syncs many files at once.
 *
 * The pool closes descriptors beyond its limit.  Holders of a file do not notice: each io_file_*
 * call opens the file again by its name.  When the process has no descriptor left, a read returns
 * -EMFILE, and a write or sync waits.
 *
 * The kernel may forget a failed write of a file that no process has open.  A file with unsynced
 * writes is therefore closed only where a sync of the whole file system reports that failure, and
 * its io_file_sync() is such a sync then.  Elsewhere a write beyond the limit syncs at once.
 *
 * All functions but io_file_pool_limit() accept NULL as a pool that closes nothing.
 *
 * Locality: any thread.  Reading an open file takes no lock; only syncs wait for each other.
 */
#ifndef IO_FILE_POOL_H
#define IO_FILE_POOL_H

#include "io/file.h"

struct io_file_pool;

/* Returns a pool without a limit, for files below an existing directory.  May block. */
struct io_file_pool *io_file_pool_new(const char *directory);
/* Sets the number of descriptors.  Only files in use and kept files can exceed it. */
void io_file_pool_limit(struct io_file_pool *pool, uint32_t open_max);
/* Ends the owner's use.  The pool lives until its last file is released. */
void io_file_pool_release(struct io_file_pool *pool);

/* Gives a file to the pool.  The file is open for writing under this path, has no unsynced writes,
 * and is known to no other thread.  Returns true when io_file_pool_sync() covers the file. */
bool io_file_pool_add(struct io_file_pool *pool, struct io_file *file, const char *path);
/* Closes a descriptor that is not in use, for a caller that found none free.  Returns false when
 * there is no such descriptor. */
bool io_file_pool_yield(struct io_file_pool *pool);
/* Returns false when the next call on the file has to open it. */
bool io_file_is_open(const struct io_file *file);

enum io_keep {
    IO_KEEP_ALWAYS,
    /* Files are kept up to an eighth of the limit; calls on the others may return -ESTALE.  Clients
     * that do not read their answers can thus not take all descriptors. */
    IO_KEEP_IF_ROOM,
};

/* Keeps the files of this path open until their last release.  Call this before the name is removed
 * or replaced.  A path that ends in "/" stands for all files of that directory.  May block. */
void io_file_pool_keep(struct io_file_pool *pool, const char *path, enum io_keep keep);

/* Returns true when io_file_pool_sync() works here, and is faster than so many single syncs. */
bool io_file_pool_sync_pays(const struct io_file_pool *pool, size_t file_count);
/* Makes all bytes and names of the directory's file system durable, also those of other programs.
 * io_file_sync() then returns at once for covered files without later writes.  Fails for good when
 * any write has failed there since the pool was made, or earlier unreported.  Requires that the
 * sync pays.  Blocks. */
int io_file_pool_sync(struct io_file_pool *pool);
/* Makes the writes to a file durable that came before a successful io_file_pool_sync().  Syncs only
 * a file that the pool's sync does not cover.  Blocks. */
int io_file_sync_uncovered(struct io_file *file);

#endif

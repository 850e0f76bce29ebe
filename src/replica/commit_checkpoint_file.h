/* SPDX-License-Identifier: Apache-2.0
 *
 * commit_checkpoint_file.h -- the file `commit-checkpoint`, which says how far each replica of a
 * data directory had come (docs/internals/design/identity.md).
 *
 * A log cannot tell that its end was cut off, or that it is an older copy of itself.  This file
 * lies outside `groups`, and so can.  Its entries claim only what was durable already, so a stale
 * or invalid entry weakens the check and never raises a false alarm.
 *
 * An intact log never has less than its entry.  Terms never fall, committed entries are never
 * truncated, and a snapshot is replaced only by a later one.  Only a later leader can truncate the
 * saved index, so that number no longer counts once the log has seen a later term or a truncation.
 *
 * The file consists of pages.  The first page names the owner, and has room for the owner's
 * generations.  Each further page holds entries, and belongs to one shard.
 *
 * Locality: every function with a directory blocks, and runs before the shards do.
 */
#ifndef REPLICA_COMMIT_CHECKPOINT_FILE_H
#define REPLICA_COMMIT_CHECKPOINT_FILE_H

#include "base/buf.h"
#include "base/uuid.h"
#include "io/file.h"
#include "log/log.h"

#include <stdbool.h>
#include <stdint.h>

#define COMMIT_CHECKPOINT_NAME "commit-checkpoint"
/* A file in a replica that was moved aside, with its last entry.  `flotilla salvage` reads it. */
#define COMMIT_CHECKPOINT_ASIDE_NAME "committed"
#define COMMIT_CHECKPOINT_PAGE_BYTES 4096
#define COMMIT_CHECKPOINT_ENTRY_BYTES 32
#define COMMIT_CHECKPOINT_PAGE_ENTRIES                                                             \
    (COMMIT_CHECKPOINT_PAGE_BYTES / COMMIT_CHECKPOINT_ENTRY_BYTES)
/* The owner may use the first page from these two places on; a new file has zeros there. */
#define COMMIT_CHECKPOINT_LAST_START_POSITION 64
#define COMMIT_CHECKPOINT_OWNER_POSITION 512

struct commit_checkpoint_owner {
    struct uuid cluster_id;
    uint32_t broker_id;
    struct uuid directory_id;
};

struct commit_checkpoint_entry {
    uint64_t raft_group_id;     /* 0: unused */
    struct log_durable durable; /* with term 0 the log may have less: commit_checkpoint_forgive() */
    uint64_t snapshot_index;    /* of the applier's snapshot; no more than the commit index */
    bool is_in_doubt;   /* the replica may have lost more than `durable` shows, and must not vote */
    bool is_only_voter; /* no other replica could fill it again */
};

/* Returns 0, -ENOENT, -EBADMSG when the first page is damaged, or another errno.  A file is made
 * with a whole page of entries, and is_shortened says that it has less. */
int commit_checkpoint_read_owner(const char *directory, struct commit_checkpoint_owner *owner,
                                 bool *is_shortened);
/* Replaces the file durably by one without positions.  With is_in_doubt, every replica in `groups`
 * gets an entry that is in doubt.  Returns the number of entries, or a negative errno. */
int64_t commit_checkpoint_create(const char *directory, const struct commit_checkpoint_owner *owner,
                                 bool is_in_doubt);
/* Does the same with is_in_doubt, but keeps the commit indexes of the file, with term 0.  Such an
 * entry accepts a log that has less, and still keeps a leader from cutting what is committed. */
int64_t commit_checkpoint_forgive(const char *directory,
                                  const struct commit_checkpoint_owner *owner);
/* Puts every entry, and every replica in `groups`, in doubt durably.  Returns the number of
 * entries, or a negative errno. */
int64_t commit_checkpoint_doubt_all(const char *directory);
/* Does the same, and gives the file to another owner, who begins without generations. */
int64_t commit_checkpoint_renew(const char *directory, const struct commit_checkpoint_owner *owner);
/* Moves the entries to the pages of their shards, if the number of shards has changed, and fills up
 * a shortened file.  Returns 0 also when there is no file. */
int commit_checkpoint_arrange(const char *directory, uint32_t shard_count);

int commit_checkpoint_read(const char *directory, struct buf **content);
int commit_checkpoint_open(const char *directory, struct io_file **file);
/* Returns the position in the file of a shard's page; both count from 0. */
uint64_t commit_checkpoint_page_position(uint32_t shard, uint32_t shard_count, uint32_t page);
void commit_checkpoint_entry_encode(const struct commit_checkpoint_entry *entry, uint8_t *bytes);
/* Returns an unused entry for invalid bytes, and for a position beyond the content. */
struct commit_checkpoint_entry commit_checkpoint_entry_at(const struct buf *content,
                                                          uint64_t position);

#endif

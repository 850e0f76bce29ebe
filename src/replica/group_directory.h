/* SPDX-License-Identifier: Apache-2.0
 *
 * group_directory.h -- the directory of a group, groups/<id>/, with a record of its owner in the
 * file `group`.
 *
 * Creating: the directory and its record are written but not synced.  The work that opens
 * the group syncs them before the group runs.  Until then the group
 * has promised nothing, and a power cut may leave any part of the directory.  A directory is
 * therefore removed when its record is missing, empty or zero and its log holds no entry, term or
 * vote.  If the log holds anything, the directory is damaged and stays.
 *
 * Deleting: first the tombstone becomes durable, then the directory is renamed to <id>.deleted,
 * then its tree is removed.  The next scan finishes what a crash interrupted.  Only a directory
 * stamped with this cluster and broker is ever removed.
 *
 * Locality: every function may block.  They run before the loop or inside a work.
 */
#ifndef REPLICA_GROUP_DIRECTORY_H
#define REPLICA_GROUP_DIRECTORY_H

#include "base/uuid.h"
#include "io/file.h"
#include "log/log.h"
#include "raft/membership.h"
#include "replica/replica.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define REPLICA_PATH_SIZE 4096
#define REPLICA_RECORD_BYTES_MAX 4096
#define REPLICA_APPLIER_NAME_SIZE 32

/* Content of the file `group`. */
struct replica_group_record {
    struct uuid cluster_id;
    uint32_t broker_id;
    uint64_t raft_group_id;
    uint32_t placement; /* see replica.h */
    bool join; /* the replica was created empty and may have voted before: see may_vote in raft.h */
    struct raft_membership members; /* founding members; empty when join is set */
    char applier_name[REPLICA_APPLIER_NAME_SIZE];
    size_t description_length;
    uint8_t description[REPLICA_DESCRIPTION_BYTES_MAX];
};

/* Writes "<data>/groups/<id><suffix>" into path (REPLICA_PATH_SIZE bytes) and returns path. */
char *replica_group_path(const char *data_directory, uint64_t raft_group_id, const char *suffix,
                         char *path);

enum replica_record_state {
    RECORD_WHOLE,
    RECORD_ABSENT,     /* there is no directory */
    RECORD_INCOMPLETE, /* the record is missing, empty or zero */
    RECORD_DAMAGED,
    RECORD_UNREADABLE, /* *result is the errno */
};

/* Returns false unless the content is a whole record. */
bool replica_record_decode(struct replica_group_record *record, const struct buf *content);
/* Reads groups/<id>/group. */
enum replica_record_state replica_record_read(const char *data_directory, uint64_t raft_group_id,
                                              struct replica_group_record *record, int *result);
/* Reads the record likewise, and finishes a quarantine that a crash left without a directory. */
enum replica_record_state replica_record_find(const char *data_directory, uint64_t raft_group_id,
                                              struct replica_group_record *record, int *result);

/* Reads the record of a running group again, from the medium.  Returns 0, -EBADMSG when the record
 * is missing or damaged, or another errno. */
int replica_record_verify(const char *data_directory, uint64_t raft_group_id);

/* Reads the applier's state in the snapshot of a directory, and the last index that it covers.
 * Returns false without a valid snapshot.  The caller releases state->buf. */
bool replica_snapshot_read(const char *directory, uint64_t *index, struct buf_slice *state);

/* Creates the directory and its record without a sync.  *file stays open, so that the caller can
 * sync it. */
int replica_record_create(const char *data_directory, const struct replica_group_record *record,
                          struct io_file **file);
/* Creates groups/<id><suffix> in the same way. */
int replica_record_create_beside(const char *data_directory,
                                 const struct replica_group_record *record, const char *suffix,
                                 struct io_file **file);
/* Replaces the record durably. */
int replica_record_replace(const char *data_directory, const struct replica_group_record *record);

/* Returns true when the record belongs to this cluster, this broker and this group. */
bool replica_record_is_ours(const struct replica_group_record *record,
                            const struct uuid *cluster_id, uint32_t broker_id,
                            uint64_t raft_group_id);

/* Removes an INCOMPLETE directory if its log proves that the replica never promised anything.
 * Returns REPLICA_DAMAGED otherwise, and changes nothing. */
enum replica_result replica_directory_remove_incomplete(const char *data_directory,
                                                        uint64_t raft_group_id,
                                                        struct log_stream *stream,
                                                        const struct log_options *options);
/* Renames and removes the directory of a deleted group.  Returns 0 also when there is none. */
int replica_directory_delete(const char *data_directory, uint64_t raft_group_id);
/* These functions delete many directories with one sync of groups/: rename each, sync, then remove
 * each.  *is_aside tells whether there was one to rename. */
int replica_directory_set_aside(const char *data_directory, uint64_t raft_group_id, bool *is_aside);
int replica_directories_sync(const char *data_directory);
int replica_directory_remove_aside(const char *data_directory, uint64_t raft_group_id);

#endif

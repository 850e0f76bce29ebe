/* SPDX-License-Identifier: Apache-2.0
 *
 * quarantine.h -- functions inside this module for damaged replicas: they record damage, and
 * replace a damaged directory by an empty replica that joins (quarantine.c).
 */
#ifndef REPLICA_QUARANTINE_H
#define REPLICA_QUARANTINE_H

#include "replica/commit_checkpoint_file.h"
#include "replica/diverged.h"
#include "replica/group_directory.h"
#include "replica/replica.h"

#include <stdbool.h>
#include <stdint.h>

#define REPLICA_DAMAGED_SUFFIX ".damaged-"
#define REPLICA_DAMAGED_KEPT_MAX 4
#define REPLICA_JOINING_SUFFIX ".joining"

/* ---- On the shard ---- */

/* Records that a read of a RUNNING group met damage. */
void replica_group_damaged(struct replica_group *group, const char *reason);
/* Does the same for a group that starts with the file `damaged`. */
void replica_group_still_damaged(struct replica_group *group);
/* Ends a quarantine after the group with a successor was closed.  disk_error is negative with
 * REPLICA_DISK_FAILED, else 0. */
void replica_quarantine_ended(struct replica_group *group, enum replica_result result,
                              int disk_error);

/* ---- May block ---- */

/* Returns true when an earlier run has left the file `damaged` in the group's directory. */
bool replica_directory_was_damaged(const char *data_directory, uint64_t raft_group_id);
/* Moves the directory of a closed group aside.  record describes the empty replica that takes its
 * place.  disk_error is the errno when the disk failed, else 0. */
enum replica_result replica_directory_quarantine(const char *data_directory,
                                                 const struct replica_group_record *record,
                                                 const struct replica_divergence *divergence,
                                                 const struct commit_checkpoint_entry *last_entry,
                                                 int *disk_error);
/* Finishes the renames that a crash interrupted.  Must run before any other look at the group's
 * directory. */
int replica_directory_finish_quarantine(const char *data_directory, uint64_t raft_group_id);

#endif

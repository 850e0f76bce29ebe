/* SPDX-License-Identifier: Apache-2.0
 *
 * commit_checkpoint.h -- keeps a shard's entries of `commit-checkpoint` up to date
 * (commit_checkpoint_file.h).
 *
 * The shard writes the changed pages at most ten times a second, off the loop, and no
 * acknowledgement waits for that.  It syncs only when a stale entry would do harm: when an entry
 * falls, when a replica becomes or ceases to be the only voter, before a replica gets its vote
 * back, and at a clean stop.
 *
 * Locality: the shard of its manager.
 */
#ifndef REPLICA_COMMIT_CHECKPOINT_H
#define REPLICA_COMMIT_CHECKPOINT_H

#include "replica/commit_checkpoint_file.h"

struct commit_checkpoint;
struct replica_group;
struct replica_manager;

/* Reads the shard's entries.  May block.  A data directory without the file gets a checkpoint that
 * stores nothing.  Returns 0 or a negative errno. */
int commit_checkpoint_new(struct commit_checkpoint **checkpoint, struct replica_manager *manager);
/* Returns true when nothing is left to write. */
bool commit_checkpoint_is_written(const struct commit_checkpoint *checkpoint);
/* Writes what is left at once, and syncs the file.  A stopping manager calls this until it returns
 * true. */
bool commit_checkpoint_finish(struct commit_checkpoint *checkpoint);
void commit_checkpoint_free(struct commit_checkpoint *checkpoint);

/* Returns the entry of a replica that has run here, or NULL. */
const struct commit_checkpoint_entry *
commit_checkpoint_find(const struct commit_checkpoint *checkpoint, uint64_t raft_group_id);
/* Walks all entries.  Begin with position 0. */
const struct commit_checkpoint_entry *
commit_checkpoint_next(const struct commit_checkpoint *checkpoint, size_t *position);
/* Gives a replica that cannot be opened an entry, by which it is found when its topic is deleted.
 * A replica has none if its broker died while creating it. */
void commit_checkpoint_note_damaged(struct commit_checkpoint *checkpoint, uint64_t raft_group_id);
/* Removes the entry of a deleted replica. */
void commit_checkpoint_forget(struct commit_checkpoint *checkpoint, uint64_t raft_group_id);

/* Follows a group from its start on.  was_empty: the entry tells of an earlier replica. */
void commit_checkpoint_attach(struct replica_group *group, bool was_empty);
/* Takes the last positions of a group that is being closed. */
void commit_checkpoint_detach(struct replica_group *group);
/* Notes that the group has saved or committed more, or has a new snapshot. */
void commit_checkpoint_note_progress(struct replica_group *group);
/* Takes a joining replica out of doubt.  Returns true once its entry is durable, and until then
 * calls replica_group_check_joined() again when it is. */
bool commit_checkpoint_confirm(struct replica_group *group);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * fake_group.h -- replaces the replica and log modules with a Raft group in memory, which the test
 * leads and commits by hand.
 *
 * The group keeps the contracts that partitions rely on.  In particular, only the test calls the
 * applier, never a proposal.
 */
#ifndef TESTS_FAKE_GROUP_H
#define TESTS_FAKE_GROUP_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

#define FAKE_BATCHES_MAX 256

/* Returns the group with the id, which must have been started. */
struct replica_group *fake_group(uint64_t raft_group_id);
/* Calls the done callbacks of starts and stops. */
void fake_groups_turn(void);
void fake_group_lead(struct replica_group *group, uint64_t term);
/* Makes this replica the elected leader that is not ready yet. fake_group_lead() makes it ready. */
void fake_group_elect(struct replica_group *group, uint64_t term);
/* Makes another broker the leader and truncates uncommitted batches. */
void fake_group_follow(struct replica_group *group, uint32_t leader, uint64_t term);
/* Receives a batch of one record from another leader.  Keeps a reference. */
void fake_group_receive(struct replica_group *group, struct buf *batch);
/* Commits everything below the offset. */
void fake_group_commit(struct replica_group *group, uint64_t offset);
void fake_group_commit_all(struct replica_group *group);
/* Flushes everything appended. */
void fake_group_save(struct replica_group *group);
/* Makes proposals fail because the log is full. */
void fake_group_set_full(struct replica_group *group, bool is_full);
/* Makes another broker the leader without telling this replica: read barriers fail. */
void fake_group_depose_unknowingly(struct replica_group *group);
/* Sets how many of the three voters are in touch. */
void fake_group_set_active(struct replica_group *group, uint32_t count);
/* Makes leaders announce brokers 1 to count as in sync; three at first. */
void fake_leaders_say_in_sync(uint32_t count);
/* Sets whether the other members have the whole log. */
void fake_group_set_matched(struct replica_group *group, bool is_matched);
void fake_group_set_joining(struct replica_group *group, bool is_joining);
/* Lets the next reads wait for the disk until fake_group_load(). */
void fake_group_unload(struct replica_group *group, uint32_t reads);
/* Makes each offset a segment, of which only one stays loaded, as beside many other readers. */
void fake_group_crowd(struct replica_group *group);
void fake_group_load(struct replica_group *group);
void fake_group_drop_before(struct replica_group *group, uint64_t offset);
/* Returns how often the partition proposed a new log start. */
uint32_t fake_group_starts_proposed(const struct replica_group *group);
uint64_t fake_group_end(const struct replica_group *group);
/* Returns the number of references that reads returned and that are not released yet. */
int fake_group_references(void);

/* The state of compaction in all logs.  A compaction notes its limit here, and removes nothing. */
struct fake_compaction {
    bool is_due;
    uint64_t compacted_offset;
    uint64_t tombstone_offset; /* of the latest compaction */
};
extern struct fake_compaction fake_compaction;

#endif

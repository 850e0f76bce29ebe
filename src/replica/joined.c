/* SPDX-License-Identifier: Apache-2.0
 *
 * joined.c -- gives a replica that started empty its vote.
 *
 * A replica started with join = true may have lost its disk, and with it a vote.  It therefore
 * neither votes nor campaigns until a leader has proven that no lost vote matters any more.  The
 * leader does so in a membership where this replica is not a voter (raft/vote_return.c).  For this
 * reason a reassignment first adds a replica as learner.
 *
 * The proof is written into the group's record, because later memberships push it out of the log.
 * Until the record is durable, the replica has no vote, and the leader does not make it a voter.
 * Otherwise a crash could leave a group that needs this vote to elect a leader, and needs a leader
 * to return the vote.
 *
 * A disk that fails during this write ends the process, like any failed write.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "replica/manager.h"
#include "replica/membership_codec.h"
#include "replica/quarantine.h"

#include <errno.h>
#include <string.h>

struct joined_work {
    struct io_work work;
    struct replica_group *group;
    const char *data_directory;
    uint64_t raft_group_id;
    struct raft_membership membership;
    bool is_record_read;
    int result;
};

static void run(struct io_work *work)
{
    struct joined_work *joined = container_of(work, struct joined_work, work);
    struct replica_group_record record;
    enum replica_record_state state = replica_record_read(
        joined->data_directory, joined->raft_group_id, &record, &joined->result);
    if (state != RECORD_WHOLE) {
        joined->result = state == RECORD_UNREADABLE ? joined->result : -EBADMSG;
        return;
    }
    joined->is_record_read = true;
    record.join = false;
    record.members = joined->membership;
    joined->result = replica_record_replace(joined->data_directory, &record);
}

static void take_vote(struct replica_group *group)
{
    require(group->is_joining && group->is_proof_taken);
    if (!raft_is_vote_proven(group->raft)) {
        group->is_proof_taken = false; /* a recovery has ended meanwhile; a leader must prove it */
        return;
    }
    group->is_joining = false;
    group->is_in_doubt = false;
    group->has_doubtful_log = false;
    counter_add(&group->manager->stats.replicas_rejoined, 1);
    raft_return_vote(group->raft, replica_now_ticks(group->manager));
    replica_group_touched(group);
}

static void done(struct io_work *work)
{
    struct joined_work *joined = container_of(work, struct joined_work, work);
    struct replica_group *group = joined->group;
    ensure(group->manager->works > 0);
    group->manager->works--;
    if (joined->result < 0) {
        trace_warn("group %llu: its file \"group\" could not be %s: %s",
                   (unsigned long long)group->id, joined->is_record_read ? "written" : "read",
                   strerror(-joined->result));
    }
    if (joined->result < 0 && joined->is_record_read) {
        replica_manager_disk_failed(group->manager, joined->result);
    } else if (replica_read_met_damage(joined->result)) {
        replica_group_report_damage(group, "its file \"group\" is damaged");
    } else if (joined->result < 0) {
        group->is_proof_taken = false; /* the next event in the group starts another try */
    } else if (group->state == GROUP_RUNNING) {
        take_vote(group);
    }
    memory_free(joined);
    replica_group_unhold(group);
}

static void remember(struct replica_group *group, const struct raft_membership *membership)
{
    require(group->is_proof_taken && !replica_membership_is_empty(membership));
    struct joined_work *joined = memory_allocate_zeroed(sizeof *joined);
    joined->group = group;
    joined->data_directory = group->manager->options.data_directory;
    joined->raft_group_id = group->id;
    joined->membership = *membership;
    joined->work.run = run;
    joined->work.done = done;
    list_node_init(&joined->work.node);
    replica_group_hold(group);
    group->manager->works++;
    io_work_submit(group->manager->loop, &joined->work);
}

/* An ordered vote needs no verdict, because the group has no other log to go on with. */
static bool awaits_verdict(const struct replica_group *group)
{
    return group->has_doubtful_log && !group->is_log_kept && !raft_is_vote_ordered(group->raft) &&
           group->applier_type->judge_doubtful_log != NULL;
}

/* A leader that is damaged and the only voter cannot fill an empty replica.  The doubtful log may
 * then be the only whole one. */
void replica_group_mark_heartbeat(const struct replica_group *group, struct raft_message *heartbeat)
{
    heartbeat->forced = group->is_damaged && raft_membership(group->raft)->voter_count == 1;
}

bool replica_group_is_log_rejected(struct replica_group *group,
                                   const struct raft_message *heartbeat)
{
    if (!awaits_verdict(group) || !raft_is_vote_proven(group->raft)) {
        return false;
    }
    enum applier_verdict verdict = heartbeat->forced
                                       ? APPLIER_KEEPS_LOG
                                       : group->applier_type->judge_doubtful_log(group->applier);
    group->is_log_kept = verdict == APPLIER_KEEPS_LOG;
    return verdict == APPLIER_REPLACES_LOG;
}

void replica_group_check_joined(struct replica_group *group)
{
    if (!group->is_joining || group->is_proof_taken || !raft_is_vote_proven(group->raft) ||
        awaits_verdict(group)) {
        return;
    }
    /* In a recovery no leader tells that a membership has committed, so the latest must do. */
    const struct raft_membership *membership = &group->membership;
    if (replica_membership_is_empty(membership) && raft_is_recovering(group->raft)) {
        membership = raft_membership(group->raft);
    }
    if (!replica_membership_is_empty(membership) && commit_checkpoint_confirm(group)) {
        group->is_proof_taken = true;
        remember(group, membership);
    }
}

void replica_group_trust_as_only_replica(struct replica_group *group)
{
    if (group->is_in_doubt && !raft_is_vote_proven(group->raft) &&
        raft_order_sole_vote(group->raft)) {
        trace_info("group %llu: its only replica goes on from offset %llu, unproven",
                   (unsigned long long)group->id, (unsigned long long)log_next_offset(group->log));
        replica_group_check_joined(group);
    }
}

bool replica_group_is_joining(const struct replica_group *group)
{
    return group->is_joining;
}

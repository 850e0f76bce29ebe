/* SPDX-License-Identifier: Apache-2.0
 *
 * group.h -- a Raft group on this broker: its state, and the functions between the files that drive
 * it.
 *
 * group_state.c changes the state.  group_start.c and group_stop.c start and stop a group.
 * inputs.c feeds the Raft core, and turn.c carries out its effects.  apply.c feeds the applier;
 * barriers.c answers waiting reads.  joined.c decides when a joining replica may vote, and
 * quarantine.c handles damage.  snapshots.c takes snapshots; snapshot_send.c and snapshot_install.c
 * transfer them.
 *
 * Every pending read, save or work holds its group.  A held group leaves RUNNING at once when it is
 * stopped, but is closed only after the last hold ends.
 *
 * Locality: the shard of its manager.
 */
#ifndef REPLICA_GROUP_H
#define REPLICA_GROUP_H

#include "base/list.h"
#include "raft/raft.h"
#include "replica/diverged.h"
#include "replica/frame.h"
#include "replica/group_directory.h"
#include "replica/replica.h"

struct commit_checkpoint_slot;
struct replica_manager;

/* Name, and text in log lines.  Absent and tombstoned groups have no struct replica_group. */
#define REPLICA_GROUP_STATES(X)                                                                    \
    X(GROUP_STARTING, "starting")                                                                  \
    X(GROUP_RUNNING, "running")                                                                    \
    X(GROUP_FAILED, "failed")                                                                      \
    X(GROUP_STOPPING, "stopping")                                                                  \
    X(GROUP_DELETING, "deleting")                                                                  \
    X(GROUP_GONE, "gone")

enum replica_group_state {
#define STATE_NAME(name, text) name,
    REPLICA_GROUP_STATES(STATE_NAME)
#undef STATE_NAME
        GROUP_STATES
};

/* A request to stop, answered when the group is gone. */
struct replica_stop_waiter {
    struct list_node node;
    void (*done)(void *context, enum replica_result result);
    void *context;
};

struct replica_barrier {
    struct list_node node;
    uint64_t round;      /* number of the barrier in the core */
    uint64_t read_index; /* commit index at the request: the barrier waits until it is applied */
    bool has_passed;
    void (*done)(void *context, bool confirmed);
    void *context;
};

/* The minimum placement of a node's replica from which this group accepts messages. */
struct replica_expectation {
    uint32_t node_id; /* 0: unused */
    uint32_t placement;
};

/* Every heartbeat reads the first fields.  They stand close together because cache misses are the
 * main cost of a thousand idle groups. */
struct replica_group {
    uint64_t id;
    uint32_t placement; /* as requested, then as found on disk */
    uint32_t floor;     /* DELETING: minimum placement that may start after the deletion */
    struct replica_manager *manager;
    /* NULL when a group that does not run is deleted, and after a failed start, when the caller
     * owns the applier again. */
    struct applier *applier;
    const struct applier_type *applier_type; /* NULL: no applier was given */
    struct raft *raft;                       /* NULL before RUNNING */
    struct log *log;                         /* NULL before RUNNING */
    enum replica_group_state state;
    enum replica_result failure; /* FAILED: result for later requests */
    uint32_t holds;              /* pending works, reads and saves */
    bool is_joining;             /* no durable proof yet that this replica may vote */
    bool has_doubtful_log;       /* joining with entries that the commit checkpoint puts in doubt */
    bool is_log_kept;            /* such a log, and the applier lets the replica vote with it */
    bool is_outdated;            /* such a log, which compaction may have overtaken */
    bool is_in_doubt;            /* joining with the log that it had as a voter */
    bool is_proof_taken;         /* the proof is being written into the group's record */
    bool is_damaged;             /* RUNNING: a read met damage, in this run or an earlier one */
    bool is_apply_blocked;       /* a damaged read blocks the applier */
    bool is_closing;             /* a close waits or runs */
    bool is_closing_on_worker;   /* the close runs on the worker thread */
    bool is_tombstone_due;       /* DELETING: the tombstone is not durable yet */
    /* DELETING: the tombstone could not be written, so no file may be removed */
    bool tombstone_has_failed;
    bool is_installing;   /* a snapshot is being installed: the core gets no input */
    bool is_write_queued; /* the manager's next submit includes this group's log */
    bool has_expectations;
    bool was_busy;        /* a proposal was refused during a transfer of the leadership */
    bool was_full;        /* a proposal was refused for too many uncommitted bytes */
    bool owes_proposable; /* a note was applied, or the owner has asked */
    bool is_change_noted; /* the manager's list of changed groups has this one */
    struct list_node dirty_node;
    /* Node in the manager's list `applying`, or in `retiring` when the group leaves service. */
    struct list_node apply_node;
    struct list_node due_node;
    uint64_t due_ticks;                   /* tick of the wheel's slot; see replica_due_set() */
    struct applier_leadership leadership; /* as last reported to the applier */
    uint64_t high_watermark;              /* as last reported to the applier */
    uint64_t seen_commit_index;           /* commit index at the last report to the applier */
    uint64_t seen_saved_index;
    struct commit_checkpoint_slot *checkpoint_slot; /* NULL: none, or not RUNNING yet */
    uint64_t saved_term;                            /* durable */
    uint64_t submitted_term;                        /* durable with the write below */
    uint64_t submitted_term_write_id;
    struct replica_expectation expectations[RAFT_MEMBERS_MAX];

    /* Record of the empty replica that takes this one's place after the stop; NULL: none. */
    struct replica_group_record *successor;
    struct replica_divergence divergence;

    struct replica_open *open; /* STARTING */
    struct list stop_waiters;
    struct list barriers;

    /* Node in a list of groups to close, or of groups that wait for their tombstone. */
    struct list_node close_node;

    struct follower_account *followers; /* of a leader (send_window.h) */
    uint32_t follower_count;
    uint64_t proposed_bytes;    /* since the start */
    struct list_node room_node; /* in the manager's list of groups that wait for memory */

    /* Applying. */
    struct log_read apply_read;
    bool is_apply_reading;
    uint64_t applied_index;
    uint64_t term_start_index; /* index of the no-op that began this replica's own term as leader */
    uint64_t saved_offset;     /* as last reported to the applier */
    bool is_leaderless;        /* as last counted in the manager's statistics */
    struct raft_membership membership; /* the newest committed one */
    uint64_t membership_index;

    /* The applier's snapshot. */
    uint64_t snapshot_bytes; /* applied bytes between two snapshots */
    uint64_t bytes_since_snapshot;
    uint64_t snapshot_size_bytes; /* of the newest snapshot taken since the start */
    uint64_t snapshot_index;      /* index of the newest durable snapshot; 0: none */
    bool is_snapshot_running;
    bool has_snapshot_failed; /* the latest snapshot failed, and the log says so */
    bool drops_prefix;
    bool is_drop_due; /* entries before the snapshot still have to be dropped */

    struct list transfers;           /* snapshots being sent to followers */
    struct replica_install *install; /* the snapshot being received; NULL: none */
};

/* ---- group_state.c ---- */

const char *replica_group_state_name(enum replica_group_state state);
/* Changes the state.  Asserts that the table of states allows it. */
void replica_group_move(struct replica_group *group, enum replica_group_state state);
struct replica_group *replica_group_new(struct replica_manager *manager, uint64_t raft_group_id,
                                        struct applier *applier);
/* Frees a group to which nothing points any more. */
void replica_group_free(struct replica_group *group);
void replica_group_hold(struct replica_group *group);
/* Ends a hold.  The last one starts the closing of a group that is STOPPING or DELETING. */
void replica_group_unhold(struct replica_group *group);
/* Moves a STARTING or RUNNING group to FAILED: it is no longer served, and its files stay. */
void replica_group_fail(struct replica_group *group, enum replica_result failure,
                        const char *reason);

/* ---- group_stop.c ---- */

/* Takes a group that left RUNNING out of service at the end of the turn.  Waiting reads fail,
 * snapshot transfers end, and the applier gets its last report. */
void replica_group_begin_retire(struct replica_group *group);
void replica_group_retire(struct replica_group *group);
/* Begins to stop a RUNNING, STARTING or FAILED group, or to delete an absent one.  floor is 0 to
 * keep the data, else the floor of the tombstone. */
void replica_group_begin_stop(struct replica_group *group, uint32_t floor);
/* Has the worker remove a directory that a durable tombstone covers. */
void replica_group_resume_deletion(struct replica_manager *manager, uint64_t raft_group_id);
/* Closes a STOPPING or DELETING group after its last hold ended. */
void replica_group_released(struct replica_group *group);

/* ---- inputs.c ---- */

/* Must follow every input to the core.  Appends a new leader's no-op to the log, marks the group
 * for this turn's collection, and updates the timer wheel. */
void replica_group_touched(struct replica_group *group);
/* Asserts the relations between core, log and applier that hold after every input. */
void replica_group_check_invariants(const struct replica_group *group);
/* Tells the core when retention has moved the log's start. */
void replica_group_sync_prefix(struct replica_group *group);
void replica_group_tick(struct replica_group *group, uint64_t now_ticks);
/* Handles a decoded message.  payloads has one element for each entry. */
void replica_group_receive(struct replica_group *group, const struct raft_message *message,
                           const struct buf_slice *payloads);
/* Appends an entry that the core has accepted. */
void replica_group_append_control(struct replica_group *group, const struct raft_entry *entry);

/* ---- expectations.c ---- */

/* Returns false for a message from an earlier, removed replica of the node. */
bool replica_group_listens_to(const struct replica_group *group, uint32_t node_id,
                              uint32_t placement);

/* ---- in_sync.c ---- */

/* Notes a change in the group, after which the set of in-sync replicas must be computed again. */
void replica_group_note_change(struct replica_group *group);

/* ---- joined.c ---- */

/* Makes the proof that this replica may vote durable as soon as it exists, then gives the replica
 * its vote. */
void replica_group_check_joined(struct replica_group *group);
/* Asks the applier about a doubtful log, once a leader has shown that the group can do without it.
 */
bool replica_group_is_log_rejected(struct replica_group *group,
                                   const struct raft_message *heartbeat);
/* Tells a follower in the leader's heartbeat whether the group cannot do without its log. */
void replica_group_mark_heartbeat(const struct replica_group *group,
                                  struct raft_message *heartbeat);

/* ---- apply.c ---- */

/* Schedules the group's applier for this turn.  The _if_moved variant does so only when positions
 * or leadership changed. */
void replica_apply_mark(struct replica_group *group);
void replica_apply_mark_if_moved(struct replica_group *group);
/* Applies committed entries, a bounded part in each turn, and reports the changes to the applier.
 */
void replica_apply_run(struct replica_group *group);
/* Reports the loss of the leadership to an applier whose group ends. */
void replica_apply_end(struct replica_group *group);

/* ---- barriers.c ---- */

void replica_barriers_decided(struct replica_group *group, const uint64_t *rounds, uint32_t count,
                              bool confirmed);
/* Answers the barriers that are confirmed and whose read index is applied. */
void replica_barriers_serve(struct replica_group *group);
void replica_barriers_fail(struct replica_group *group);

/* ---- snapshots.c ---- */

/* The applier's state and its position, as the log's snapshot file holds them. */
struct replica_snapshot {
    struct replica_snapshot_place place; /* total_bytes and crc describe content */
    /* Came from a leader: the log must reach place.log_index, or is reset to it. */
    bool is_installed;
    struct buf *envelope;     /* content of the file; one reference */
    struct buf_slice content; /* the applier's state inside envelope */
};

/* Takes a snapshot of the applier's present state.  Everything applied must be durable. */
void replica_snapshot_take(struct replica_group *group, struct replica_snapshot *snapshot);
/* Puts a received state into an envelope. */
void replica_snapshot_wrap(const struct replica_snapshot_place *place, const uint8_t *content,
                           size_t length, struct replica_snapshot *snapshot);
/* Reads an envelope and takes a reference on it.  Returns false when it is not valid. */
bool replica_snapshot_unwrap(struct replica_snapshot *snapshot, struct buf *envelope);
void replica_snapshot_release(struct replica_snapshot *snapshot);
/* Resets the log to begin after a leader's snapshot.  May block; durable on return. */
int replica_snapshot_reset_log(struct log *log, const struct replica_snapshot_place *place);
/* Returns true when the applier's state is newer than its snapshot and rests on durable entries. */
bool replica_snapshot_is_useful(const struct replica_group *group);
/* Replaces a damaged snapshot, if the applier's state can be taken now. */
void replica_snapshot_renew(struct replica_group *group);
/* Starts a snapshot when enough was applied since the last one. */
void replica_snapshot_if_due(struct replica_group *group);
/* Drops the entries before the snapshot, if the group is configured so. */
void replica_snapshot_drop_prefix(struct replica_group *group);

/* ---- snapshot_send.c, snapshot_install.c ---- */

void replica_transfer_start(struct replica_group *group, uint32_t node_id);
void replica_transfer_ack(struct replica_group *group, uint32_t from,
                          const struct replica_snapshot_ack *ack);
/* Sends lost chunks again, and ends transfers that take too long. */
void replica_transfers_tick(struct replica_group *group, uint64_t now_ticks);
void replica_transfers_end(struct replica_group *group);
void replica_install_chunk(struct replica_group *group, uint32_t from,
                           const struct replica_snapshot_chunk *chunk);
void replica_install_drop(struct replica_group *group);
/* Continues the installs that no pending work blocks.  Called once a turn. */
void replica_installs_run(struct replica_manager *manager);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * raft.h -- one replica's part in one Raft group, as a pure state machine.
 *
 * This module computes and never acts: it opens no file or socket, reads no clock, takes no lock.
 * The host (src/replica) feeds inputs and carries out the effects that it collects.  The same
 * inputs give the same effects on every machine, so the simulator can repeat any run.
 *
 *     turn:  input*  ->  raft_collect()  ->  host acts  ->  raft_release()
 *
 * The core never holds payload.  It knows entries by index and term; the host keeps their bytes and
 * writes them to disk and network.  An entry covers one index or, when it is a batch of records, as
 * many indexes as the batch has offsets.  Every "last index" in this interface is the last index of
 * an entry.
 *
 * The core keeps the order of writes and messages, not the host.  A promise (a vote, the
 * acknowledgement of an append, the leader's own copy) stays inside until raft_saved() reports the
 * write that it depends on as durable.  So the host may carry out the write and the messages of one
 * turn at once and in any order.
 *
 * Invariants, asserted by raft_check():
 *   I1  first_index - 1 <= commit_index <= last_index
 *   I2  saved_index <= last_index; only this process has the entries in (saved_index, last_index]
 *   I3  the term never falls; the vote of a term is cast at most once
 *   I4  a leader has one progress for every other member and observer
 *   I5  commit_index never falls; a leader commits by counting only entries of its own term
 *
 * Sources: Raft thesis (Ongaro 2014) chapters 3 (basics), 4 (membership), 6.2 (check-quorum), 6.4
 * (read barrier), 9.6 (pre-vote), 3.10 (leadership transfer), 10.2.1 (writing in parallel).
 *
 * Time is the host's count of ticks of 10 ms, which never falls.
 *
 * Locality: a group lives on one shard, and every call comes from that shard.
 */
#ifndef RAFT_RAFT_H
#define RAFT_RAFT_H

#include "raft/membership.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct raft; /* opaque: only this module reads its fields */

enum raft_role { RAFT_LEARNER, RAFT_FOLLOWER, RAFT_PRE_CANDIDATE, RAFT_CANDIDATE, RAFT_LEADER };

enum raft_result {
    RAFT_OK,
    RAFT_NOT_LEADER,  /* raft_leader() names the leader */
    RAFT_NOT_READY,   /* this leader has not committed an entry of its own term yet */
    RAFT_FULL,        /* too many bytes are uncommitted: try again after commits */
    RAFT_BUSY,        /* another membership change or a leadership transfer is under way */
    RAFT_BAD_REQUEST, /* the request is invalid (unknown node, last voter, ...) */
};

enum raft_entry_kind {
    RAFT_ENTRY_DATA,       /* the host's payload, one index for each offset */
    RAFT_ENTRY_NOOP,       /* the first entry of a term; one index, no payload */
    RAFT_ENTRY_MEMBERSHIP, /* one index; the payload is the membership */
    RAFT_ENTRY_CONTROL,    /* the host's payload, one index */
};

struct raft_entry {
    uint64_t first_index;
    uint64_t last_index; /* Invariant: >= first_index; equal unless DATA */
    uint64_t term;
    uint64_t bytes; /* payload size, for flow control */
    enum raft_entry_kind kind;
    struct raft_membership membership; /* MEMBERSHIP only */
};

/* Consecutive entries of one term: from first_index to the next span or the end of the log. */
struct raft_term_span {
    uint64_t term;
    uint64_t first_index;
};

struct raft_options {
    uint64_t raft_group_id;
    uint64_t seed; /* of the random numbers; must differ at each start if may_vote is false */
    uint32_t node_id;
    /* Heartbeats leave at multiples of this interval, so that groups share frames. */
    uint32_t heartbeat_ticks;
    /* Election timeouts are drawn from [election_ticks, 2 * election_ticks).  Invariant: greater
     * than 2 * heartbeat_ticks. */
    uint32_t election_ticks;
    uint32_t inflight_messages_max; /* unacknowledged appends to one follower */
    uint64_t inflight_bytes_max;    /* their payload in bytes */
    uint64_t uncommitted_bytes_max; /* beyond this limit raft_propose() returns RAFT_FULL */
    /* Voter that campaigns first in a new group, the same on all replicas.  Any other value: the
     * group id picks a voter, which spreads leaders. */
    uint32_t first_candidate;
    /* A node that has seen no term campaigns for the one after these.  Voters may differ in this.
     */
    uint32_t skipped_terms;
    /* The first candidate of an old group campaigns at once, too.  A working leader stays, because
     * its voters refuse the pre-vote. */
    bool begins_at_once;
    /* Quiet period of an idle group, in ticks; 0: heartbeats never stop.  A host that sets this
     * watches the other nodes and calls raft_peer_silent(). */
    uint32_t quiesce_ticks;
    /* False: this replica may have forgotten its votes, as its disk was wiped or damaged.  It
     * receives entries, but its votes and copies do not count until raft_is_vote_proven(). */
    bool may_vote;
};

/* Durable state that the host found on disk.  A new group has term 0, vote 0, the founding
 * membership at index 0, first_index 1, last_index 0 and no spans.  A replica that waits to be
 * added to a running group has the same with an empty membership. */
struct raft_state {
    uint64_t term;
    uint32_t vote;        /* node id; 0: none */
    uint64_t first_index; /* of the log; the snapshot holds everything before */
    uint64_t last_index;  /* Invariant: >= first_index - 1 */
    uint64_t prefix_term; /* term of the entry at first_index - 1; 0 if first_index is 1 */
    uint64_t commit;      /* highest index known as committed; at least first_index - 1 */
    /* An earlier process knew these entries as committed.  They are never truncated, but are
     * applied only when a leader commits them again. */
    uint64_t earlier_commit;
    const struct raft_term_span *spans; /* ascending, covering the log; borrowed for the call */
    size_t span_count;
    struct raft_membership membership; /* the latest one in the log or snapshot */
    uint64_t membership_index;
    /* The one before the latest: it returns if the latest is truncated from the log. */
    struct raft_membership membership_committed;
    uint64_t membership_committed_index; /* <= membership_index */
};

enum raft_message_kind {
    RAFT_MESSAGE_PRE_VOTE,
    RAFT_MESSAGE_PRE_VOTE_REPLY,
    RAFT_MESSAGE_VOTE,
    RAFT_MESSAGE_VOTE_REPLY,
    RAFT_MESSAGE_APPEND,
    RAFT_MESSAGE_APPEND_REPLY,
    RAFT_MESSAGE_HEARTBEAT, /* an append without entries */
    RAFT_MESSAGE_HEARTBEAT_REPLY,
    RAFT_MESSAGE_SNAPSHOT_REPLY, /* the follower's host has installed a snapshot, or failed to */
    RAFT_MESSAGE_TIMEOUT_NOW,    /* asks a voter to campaign at once (thesis 3.10) */
    RAFT_MESSAGE_KINDS           /* their number; the order is on the wire: append only */
};

/* One message for all kinds.  A field that a kind does not use is 0.
 *
 *   PRE_VOTE, VOTE    index, index_term   the candidate's last entry
 *   *_VOTE_REPLY      hint_term           PRE_VOTE_REPLY: the nonce of a replica without a vote
 *   APPEND            index, index_term   the entry before the first one sent
 *   APPEND_REPLY      index               granted: last index that is durable and matches
 *                                         refused: the index that does not match
 *                     hint_index          refused: last index that may match
 *                     hint_term           refused: the term there; granted: the follower's nonce
 *   HEARTBEAT         index, index_term   last index that the follower has acknowledged
 *                     hint_index          the replica with the nonce hint_term may vote again
 *                     hint_term             when its commit has reached hint_index
 *                     forced              set and read by the hosts: the only voter is damaged
 *   HEARTBEAT_REPLY   index               last index that is durable and matches
 *                     hint_index          last index that was received and matches
 *                     hint_term           the follower's nonce
 *   SNAPSHOT_REPLY    index               the index that the snapshot restored
 *
 * With `forced`, PRE_VOTE and its reply compare logs (comparison.c).  Both then hold the sender's
 * term and last entry, and in `barrier` the id of the comparison.  The reply's hint_index is that
 * of the sender's latest membership.
 *
 * A nonce identifies a replica that may not vote (vote_return.c); 0: the sender may vote. */
struct raft_message {
    enum raft_message_kind kind;
    uint32_t from;
    uint32_t to;
    /* HEARTBEAT: offered quiet period; HEARTBEAT_REPLY: accepted one; 0: none.  A host that does
     * not watch the sender sets this to 0 before it calls raft_receive(). */
    uint32_t quiesce_ticks;
    uint64_t raft_group_id;
    uint64_t term; /* the sender's; PRE_VOTE and its grant: the term to campaign for */
    uint64_t index;
    uint64_t index_term;
    uint64_t commit;  /* APPEND, HEARTBEAT: the leader's, up to the last index that must match */
    uint64_t barrier; /* HEARTBEAT: its round, repeated in the reply; 0: no reply is wanted */
    uint64_t hint_index;
    uint64_t hint_term;
    uint8_t granted; /* votes: granted; APPEND_REPLY: the logs match; SNAPSHOT_REPLY: installed */
    uint8_t forced;  /* VOTE: sent after TIMEOUT_NOW, so voters do not protect their leader */
    uint32_t entry_count;             /* APPEND */
    const struct raft_entry *entries; /* APPEND; borrowed for the call */
};

/* A write that the host must make durable as one unit.  Writes of a group complete in the order of
 * their ids. */
struct raft_write {
    uint64_t id; /* ascending; 0: nothing to write */
    bool hard_state_changed;
    uint64_t term; /* valid if hard_state_changed */
    uint32_t vote;
};

/* A request to send the entries in (index, last_index_max] to one follower: at most bytes_max of
 * payload, but at least one entry.  The host takes the entries from memory or disk, sends an APPEND
 * made of these fields, and calls raft_append_sent() or raft_append_unreadable(), now or in a later
 * turn.  Until then the core requests no other send to that follower. */
struct raft_send {
    uint32_t to;
    uint64_t term;
    uint64_t index; /* the entry before the first to send */
    uint64_t index_term;
    uint64_t last_index_max;
    uint64_t bytes_max; /* 0: a probe, which carries one entry */
    uint64_t commit;    /* the APPEND's commit is the lower of this and the last index sent */
};

/* Everything the host has to do after a turn.  All pointers are borrowed until raft_release(). */
struct raft_effects {
    struct raft_write write;
    const struct raft_message *messages; /* every kind but APPEND and SNAPSHOT_REPLY */
    uint32_t message_count;
    const struct raft_send *sends;
    uint32_t send_count;
    /* Followers whose next entry is no longer in the log: start a snapshot transfer to each. */
    const uint32_t *snapshots;
    uint32_t snapshot_count;
    const uint64_t *barriers; /* read barriers that passed: serve the reads that waited */
    uint32_t barrier_count;
    const uint64_t *barriers_failed; /* this replica lost leadership before they passed */
    uint32_t barrier_failed_count;
    bool role_changed; /* role, leader or term differ from the last collect */
    bool commit_changed;
};

/* Tells the host what to do with the entries of an APPEND, before anything else. */
struct raft_accepted {
    /* First remove every entry with last_index >= truncate_from from the log; 0: none. */
    uint64_t truncate_from;
    uint32_t first_entry; /* then append the message's entries [first_entry, entry_count) */
    /* The leader's log differs from this committed entry on, and nothing was accepted; 0: none. */
    uint64_t contradicted_index;
};

/* Returns NULL when options or state are invalid, and logs the reason.  The caller frees the result
 * with raft_free(). */
struct raft *raft_new(const struct raft_options *options, const struct raft_state *state,
                      uint64_t now_ticks);
void raft_free(struct raft *raft);

/* ---- Inputs never block.  After any of them raft_is_dirty() tells whether to collect. ---- */

/* The time is raft_due_ticks() or later. */
void raft_tick(struct raft *raft, uint64_t now_ticks);

/* Takes in a message addressed to this node and group.  For an APPEND this function fills accepted:
 * zeros and first_entry = entry_count when there is nothing to append. */
void raft_receive(struct raft *raft, const struct raft_message *message, uint64_t now_ticks,
                  struct raft_accepted *accepted);

/* Returns true when no log with an entry of this index and term can hold the entries that this
 * replica knows as committed. */
bool raft_contradicts_commit(const struct raft *raft, uint64_t index, uint64_t term);

/* Appends one DATA entry that covers span_indexes indexes.  On RAFT_OK the host appends the payload
 * of *entry to its log in the same turn, in the order of the proposals. */
enum raft_result raft_propose(struct raft *raft, uint64_t span_indexes, uint64_t bytes,
                              struct raft_entry *entry);

/* Appends one CONTROL entry, which covers one index, in the same way.  It may exceed
 * uncommitted_bytes_max by a sixteenth, because the data may wait for the disk space that it frees.
 */
enum raft_result raft_propose_control(struct raft *raft, uint64_t bytes, struct raft_entry *entry);

/* Proposes a membership that differs from the current one by one voter or learner added, removed or
 * promoted, or by a later version alone.  On RAFT_OK the host appends *entry at once, as with
 * raft_propose(). */
enum raft_result raft_propose_membership(struct raft *raft,
                                         const struct raft_membership *membership,
                                         struct raft_entry *entry);

/* Names the nodes that get the log without being members: observers, as in KRaft.  No log entry
 * lists them, so their number has no limit.  They count for no majority, and a recovery compares
 * their copies as those of learners.  The ids are copied; members among them are
 * ignored.  The host tells every replica. */
void raft_set_observers(struct raft *raft, const uint32_t *node_ids, uint32_t count,
                        uint64_t now_ticks);

/* Returns true with an entry that a new leader must append before anything may be proposed: the
 * no-op of its term, and the members after a recovery.  The host calls this function after every
 * input until it returns false. */
bool raft_take_noop(struct raft *raft, struct raft_entry *entry);

/* The write with that id and all writes before are durable. */
void raft_saved(struct raft *raft, uint64_t write_id, uint64_t now_ticks);

/* The host has carried out a send: the entries up to last_index, with that many bytes, are on their
 * way. last_index == send.index: the host could send nothing and wants to be asked again. */
void raft_append_sent(struct raft *raft, uint32_t to, uint64_t last_index, uint64_t bytes);

/* Changes the option from the next collection on.  More may still be in flight from before. */
void raft_set_inflight_bytes_max(struct raft *raft, uint64_t bytes);

/* The host cannot carry out a send, because the first of its entries is damaged on disk, perhaps
 * for good.  Called in place of raft_append_sent().  A leader that cannot read the entries that a
 * majority lacks steps down after some election timeouts.  Before that the host transfers
 * leadership to a voter that has the whole log, if there is one. */
void raft_append_unreadable(struct raft *raft, uint32_t to);

/* A snapshot transfer to a follower has ended.  On success index is the index that it restored. */
void raft_snapshot_sent(struct raft *raft, uint32_t to, uint64_t index, bool success);

/* The host has durably replaced this replica's log with a leader's snapshot.  The log now begins
 * after index, which must be greater than the commit index.  The caller must not restore an entry
 * that the log already has (raft_term_at(index) returns term), because the entries after it may
 * have been acknowledged.  So the host passes no APPEND to this replica while it installs a
 * snapshot. */
void raft_restored(struct raft *raft, uint64_t index, uint64_t term, uint64_t leader_term,
                   uint32_t leader, const struct raft_membership *membership,
                   uint64_t membership_index, uint64_t now_ticks);

/* Lets a group go on after most of its voters are lost for good; only an operator may decide this
 * (recovery.c).  The lost nodes have lost their disks or never come back.  The surviving voters
 * elect a leader unanimously and become the only members.  Entries that only lost nodes had are
 * gone, acknowledged or not.
 *
 * Returns RAFT_OK when the recovery has begun.  The recovery ends when the group has a leader, or
 * when a lost node answers that still has its vote.  Returns RAFT_BUSY when there is a leader,
 * RAFT_BAD_REQUEST when the survivors are a majority, and RAFT_NOT_READY when this replica is not a
 * voter, has forgotten its votes or is among the lost. */
enum raft_result raft_recover(struct raft *raft, const uint32_t *lost, uint32_t lost_count,
                              uint64_t now_ticks);
/* Returns the result that raft_recover() would have, and changes nothing. */
enum raft_result raft_can_recover(const struct raft *raft, const uint32_t *lost,
                                  uint32_t lost_count);

/* Lets a group go on from its most up-to-date log although too few replicas may vote; only an
 * operator may decide this (comparison.c).  All members that are not among the lost must get the
 * order and answer; it may be repeated.  The replica with that log becomes the only member.
 * Entries that no copy holds are gone, acknowledged or not.  A group in which a majority of the
 * voters has votes stays as it is.
 *
 * Returns RAFT_OK when the comparison has begun; it ends when this replica hears a leader.  With a
 * leader, returns RAFT_BAD_REQUEST when the survivors are a majority, else RAFT_BUSY.  Returns
 * RAFT_NOT_READY when this replica knows no members or is among the lost. */
enum raft_result raft_recover_from_newest(struct raft *raft, const uint32_t *lost,
                                          uint32_t lost_count, uint64_t now_ticks);
/* Returns the result that raft_recover_from_newest() would have, and changes nothing. */
enum raft_result raft_can_recover_from_newest(const struct raft *raft, const uint32_t *lost,
                                              uint32_t lost_count);
/* Returns true during either kind of recovery. */
bool raft_is_recovering(const struct raft *raft);
/* Returns the index of the latest membership if a recovery may have made it, else 0: it lacks a
 * majority of the previous voters, or has one member.  Removing one of two voters or members looks
 * the same. */
uint64_t raft_recovery_index(const struct raft *raft);

/* Retention has removed the beginning of the log, which now starts at first_index.  Invariant:
 * first_index <= commit index + 1. */
void raft_prefix_dropped(struct raft *raft, uint64_t first_index);

/* The connection to a node broke, so its process is gone, or came back.  A follower that loses its
 * leader starts a pre-vote within a few ticks instead of an election timeout.  A leader stops
 * sending to the node. */
void raft_peer_disconnected(struct raft *raft, uint32_t node_id, uint64_t now_ticks);
void raft_peer_connected(struct raft *raft, uint32_t node_id);

/* The host has heard nothing from a node since heard_ticks, an election timeout ago, although the
 * connection stands.  A quiesced group cannot notice this by itself.  A follower of that node
 * campaigns as early as if the last heartbeat had come at heard_ticks.  A leader sends heartbeats
 * again. */
void raft_peer_silent(struct raft *raft, uint32_t node_id, uint64_t heard_ticks,
                      uint64_t now_ticks);

/* The host knows from outside the log that the group has no other replica, and so no leader that
 * could prove this one's vote.  The order replaces the proof if the log names no other voter
 * either; returns whether it does. */
bool raft_order_sole_vote(struct raft *raft);
/* The host has durably noted that this replica may vote again.  The caller must check
 * raft_is_vote_proven() first. */
void raft_return_vote(struct raft *raft, uint64_t now_ticks);

/* Requests a linearizable read point (thesis 6.4). *barrier appears in an effect once, when a
 * majority has confirmed this leader after the call.  Several callers may get the same barrier. */
enum raft_result raft_read_barrier(struct raft *raft, uint64_t *barrier);

/* Transfers leadership to a voter; node_id 0: to the most advanced one.  Proposals get RAFT_BUSY
 * until the transfer succeeds or an election timeout has passed.  A leader that is not ready can
 * transfer only to a voter that has the whole log.  Returns RAFT_NOT_READY when the voter cannot
 * take over. */
enum raft_result raft_transfer_leadership(struct raft *raft, uint32_t node_id, uint64_t now_ticks);
bool raft_is_transferring(const struct raft *raft);

/* ---- Effects ---- */

bool raft_is_dirty(const struct raft *raft);
/* Returns false, and then needs no raft_release(), when there is nothing to do. */
bool raft_collect(struct raft *raft, struct raft_effects *effects);
void raft_release(struct raft *raft, struct raft_effects *effects);

/* ---- Views, free of side effects ---- */

enum raft_role raft_role(const struct raft *raft);
const char *raft_role_name(enum raft_role role);
uint64_t raft_term(const struct raft *raft);
uint32_t raft_leader(const struct raft *raft); /* 0: unknown */
/* Returns whether this replica may vote.  The result changes from false to true at most once. */
bool raft_may_vote(const struct raft *raft);
/* Returns true when this replica may not vote yet, but its leader has proven that no forgotten vote
 * matters, or it has the newest log in raft_recover_from_newest().  The host then notes durably
 * that the replica may vote, and calls raft_return_vote().  The end of a comparison withdraws its
 * result, so the host asks again after the note. */
bool raft_is_vote_proven(const struct raft *raft);
/* Returns true when that proof is no leader's: the group has no other log to go on with. */
bool raft_is_vote_ordered(const struct raft *raft);
/* Returns true when a voter reports that it has forgotten its votes, because its disk was lost.
 * Only a leader or the last candidate knows; false: not known. */
bool raft_is_voteless(const struct raft *raft, uint32_t node_id);
/* Returns true when so many voters are voteless that the others are no majority.  Then no candidate
 * can win, and a leader commits nothing. */
bool raft_lacks_votes(const struct raft *raft);
/* Returns true when this leader has committed an entry of its own term, so it can serve reads and
 * proposals. */
bool raft_is_ready_leader(const struct raft *raft);
uint64_t raft_first_index(const struct raft *raft);
uint64_t raft_last_index(const struct raft *raft);
uint64_t raft_saved_index(const struct raft *raft);
uint64_t raft_commit_index(const struct raft *raft);
const struct raft_membership *raft_membership(const struct raft *raft);
uint64_t raft_membership_index(const struct raft *raft);
/* Returns the index of the latest membership if it has removed a voter, else 0.  A recovery waits
 * for that voter unless the commit index has reached this one, so the host should store it. */
uint64_t raft_removal_index(const struct raft *raft);
/* Returns false when index lies outside [first_index - 1, last_index]. */
bool raft_term_at(const struct raft *raft, uint64_t index, uint64_t *term);
/* Returns the absolute tick at which raft_tick() has something to do; UINT64_MAX: never. */
uint64_t raft_due_ticks(const struct raft *raft);

/* A leader's view of one member. */
struct raft_progress_view {
    uint64_t match_index;    /* last index that is durable there and matches the leader's log */
    uint64_t next_index;     /* next index to send */
    uint64_t inflight_bytes; /* payload that is sent and not acknowledged, with that of a probe */
    bool is_voter;
    bool is_active;   /* heard from within an election timeout */
    bool is_quiesced; /* sends nothing by agreement, and has the whole log */
    bool is_receiving_snapshot;
    uint64_t heard_ticks;     /* when the leader last heard from the member; 0: not yet */
    uint64_t caught_up_ticks; /* when the member last had the whole log; 0: not yet */
    /* Start of the member's lag (lag.c); 0: the member must catch up first, because its connection
     * broke or it may not vote. */
    uint64_t lag_start_ticks;
};
/* Returns false when this replica is not the leader or node_id is no member or observer. */
bool raft_progress_get(const struct raft *raft, uint32_t node_id, struct raft_progress_view *view);

/* Asserts every invariant of the state.  Tests and simulators call this function after each
 * step. */
void raft_check(const struct raft *raft);

#endif

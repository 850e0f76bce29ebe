/* SPDX-License-Identifier: Apache-2.0
 *
 * raft_private.h -- the state behind raft.h and the calls between the files of this module.
 *
 * Each file alone changes its part of the state:
 *
 *   append.c        a follower's log            quiesce.c       the agreed quiet period
 *   backlog.c       uncommitted bytes           read_barrier.c  read barriers
 *   effects.c       everything that leaves      reconfigure.c   the membership
 *   election.c      role and vote               recovery.c      an operator's recovery
 *   lag.c           which followers lag         replication.c   a leader's log and the commit index
 *   progress.c      what each follower has      terms.c         the table of term spans
 *   unreadable.c    a leader with damaged data  writes.c        writes that the host carries out
 *   comparison.c    the search for the newest copy, on an operator's order
 *
 * Locality: this module only.
 */
#ifndef RAFT_RAFT_PRIVATE_H
#define RAFT_RAFT_PRIVATE_H

#include "base/min_max.h"
#include "base/prng.h"
#include "raft/raft.h"

#define RAFT_NEVER UINT64_MAX

/* Upper bound of the random election timeout after a leader's process is known to be gone.
 * Candidates rarely collide within this many ticks, and it is short against election_ticks. */
#define RAFT_SHORT_TIMEOUT_TICKS 10

/* Election timeouts for which a leader goes on although a majority lacks entries that it cannot
 * read.  In this time it looks for a voter that has them. */
#define RAFT_UNREADABLE_ELECTIONS 2
/* Election timeouts for which such a leader does not campaign after it has stepped down. */
#define RAFT_NO_CAMPAIGN_ELECTIONS 4

/* Writes tracked one by one; the newest two are merged beyond this number. */
#define RAFT_WRITES_MAX 64

/* Heartbeat rounds with undecided read barriers. */
#define RAFT_BARRIERS_MAX 8

/* Steps in which uncommitted bytes are counted. */
#define RAFT_BACKLOG_STEPS 8

/* The states of a follower's progress, as in etcd. */
enum raft_progress_state {
    RAFT_PROBE,     /* unknown where the logs match: send one entry, then wait for the response */
    RAFT_REPLICATE, /* known: send ahead of the responses, within the inflight limits */
    RAFT_SNAPSHOT,  /* the next entry is gone from the log: the host transfers a snapshot */
    RAFT_PROGRESS_STATES
};

/* An append that the follower has not acknowledged. */
struct raft_inflight {
    uint64_t last_index;
    uint64_t bytes;
};

/* Finds lost messages without a timer.  The reply to a heartbeat tells how much the follower has
 * received; everything sent before that heartbeat should have arrived before it.  A smaller
 * number means a loss. */
struct raft_loss_check {
    uint64_t heartbeat_round; /* the heartbeat whose reply is awaited */
    uint64_t heartbeat_match; /* last index acknowledged when that heartbeat left */
    uint64_t heartbeat_sent;  /* last index sent when it left; 0 unless in REPLICATE */
    uint64_t probe_last;      /* last index of the latest probe; 0: none */
    uint64_t probe_round;     /* latest heartbeat round when that probe left */
};

/* A leader's knowledge of one other member: Raft's matchIndex and nextIndex, and what controls
 * sending.
 *
 *   first_index ... match | match + 1 ... next - 1 | next ... last_index
 *     acknowledged        |   sent, in flight      |   to be sent
 *
 * The follower's log is durable up to match and equals the leader's up to there.  The next append
 * begins at next.  In PROBE next is a guess, which the follower's responses correct. */
struct raft_progress {
    uint32_t node_id;
    uint8_t state;         /* enum raft_progress_state */
    bool is_paused;        /* a probe is under way: send nothing until the follower answers */
    bool is_stalled;       /* the host sent nothing: retry at a heartbeat, or when a silence ends */
    bool is_disconnected;  /* send nothing until the connection is back or a message arrives */
    bool is_send_pending;  /* the host has a send and will call raft_append_sent() */
    bool accepts_quiesce;  /* the follower has accepted the latest offered quiet period */
    bool lacks_unreadable; /* the leader cannot read the next entry that the follower lacks */
    bool is_observer;
    uint32_t inflight_first; /* ring of appends in flight, allocated with the first one */
    uint32_t inflight_count;
    uint32_t inflight_capacity;
    struct raft_inflight *inflight;
    uint64_t inflight_bytes;
    struct raft_inflight probe; /* the latest one */
    uint64_t match;
    uint64_t next;        /* Invariants: next > match; next - 1 is the last index of an entry */
    uint64_t send_index;  /* next - 1 when the pending send was handed out */
    uint64_t commit_sent; /* highest commit index sent to the follower */
    /* Last contact, for check-quorum: the latest message, or the start of this progress.  Quiesced:
     * the end of the quiet period. */
    uint64_t contact_ticks;
    uint64_t heard_ticks; /* latest message from the follower; 0: none yet */
    /* Lag, see lag.c. */
    uint64_t caught_up_ticks; /* when the follower last had the whole log; 0: not yet */
    uint64_t lag_start_ticks; /* 0: the follower must catch up first */
    uint64_t sampled_index;   /* last index of the log at sampled_ticks */
    uint64_t sampled_ticks;
    uint64_t barrier; /* latest heartbeat round that the follower answered */
    /* Parts of match and barrier that count towards a majority: answers given while the follower
     * might vote (vote_return.c). */
    uint64_t match_counted;
    uint64_t barrier_counted;
    uint64_t nonce;       /* in the follower's latest answer; 0: it may vote */
    uint64_t nonce_round; /* latest heartbeat round when that nonce first arrived */
    struct raft_loss_check loss;
};

/* A write that the host carries out.  When it is done, the log is durable up to saved_index. */
struct raft_pending_write {
    uint64_t id;
    uint64_t saved_index;
};

/* A recovery that an operator has ordered after most voters were lost (recovery.c). */
struct raft_recovery {
    struct raft_membership electorate; /* the membership with the lost voters */
    uint16_t lost;                     /* bit i: electorate.voters[i] is lost */
    uint16_t declared;                 /* the lost voters that the operator has named */
    uint32_t campaigns;                /* begun since the order */
};

/* Uncommitted bytes of the entries after the previous step and up to last_index. */
struct raft_backlog_step {
    uint64_t last_index;
    uint64_t bytes;
};

/* Answers of the voters in a campaign; bit i: membership.voters[i]. */
struct raft_poll {
    uint16_t granted;
    uint16_t refused;
};

/* The fields that an idle group's heartbeats use stand first: with a thousand groups, cache misses
 * are most of the cost. */
struct raft {
    struct raft_options options;
    uint64_t now_ticks;

    /* Hard state, and whether it is durable. */
    uint64_t term;
    uint32_t vote;
    bool may_still_win;           /* this node voted for itself, and late votes still count */
    bool is_vote_request_due;     /* a candidate asks for votes when its own vote is durable */
    bool is_hard_state_changed;   /* since the last raft_collect() */
    bool is_log_changed;          /* since the last raft_collect() */
    uint64_t hard_state_write_id; /* the write that carries the current term and vote */
    uint32_t hard_state_ticks;    /* when that write left, lower 32 bits */
    uint32_t save_ticks;          /* duration of that write; 0: reset by a working leader */

    /* Role and elections (election.c). */
    uint8_t role;            /* enum raft_role */
    bool is_campaign_forced; /* the campaign was started by TIMEOUT_NOW */
    bool is_quiesced;        /* the leader sends no heartbeats until quiesce_end_ticks */
    bool is_quiesce_offered; /* the leader's latest heartbeats offered a quiet period */
    uint32_t leader;
    struct raft_poll pre_votes; /* of a pre-candidate */
    struct raft_poll votes;     /* valid while may_still_win */
    uint64_t leader_contact_ticks;
    uint64_t election_deadline_ticks;
    uint64_t no_campaign_until_ticks; /* this node led and could not read its log (unreadable.c) */
    uint64_t pre_votes_reserved_until_ticks; /* for the node that this one voted for */
    uint32_t lost_leader;    /* its connection broke, and no message came since; 0: none */
    uint32_t timeout_now_to; /* after stepping down: send TIMEOUT_NOW to this node; 0: none */
    uint64_t short_timeout_until_ticks; /* deadlines are short until then: the leader is gone */
    uint64_t quiesce_end_ticks;         /* of the quiet period that was offered or accepted */

    /* The log, by index and term only (terms.c). */
    uint64_t first_index;
    uint64_t last_index;
    uint64_t saved_index;
    uint64_t commit_index;
    uint64_t earlier_commit; /* see struct raft_state */
    uint64_t prefix_term;    /* term of the entry at first_index - 1 */
    struct raft_term_span *spans;
    uint32_t span_count;
    uint32_t span_capacity;

    struct prng prng;

    /* Writes that the host carries out (writes.c). */
    struct raft_pending_write *writes;
    uint32_t write_count;
    uint32_t write_capacity;
    uint64_t last_write_id;
    uint64_t saved_write_id;

    /* Follower: replies that wait until their contents are durable. */
    uint64_t verified_index; /* the log equals the current leader's up to here, durable or not */
    uint64_t acked_index;    /* last index acknowledged to the current leader */
    uint32_t vote_reply_to;  /* a vote is promised to this node; 0: none */
    bool is_ack_due;
    bool is_heartbeat_reply_due;
    uint64_t heartbeat_barrier; /* latest heartbeat round of the current leader */
    uint64_t nonce;             /* of this start, while this replica may not vote; 0: it may */
    uint64_t proof_index;       /* this replica may vote when its commit is there; 0: not known */

    /* Leader. */
    struct raft_progress *progress; /* one for every other member and observer */
    uint32_t progress_count;
    uint32_t progress_capacity;
    uint64_t term_first_index; /* index of the no-op */
    uint64_t heartbeat_due_ticks;
    uint64_t round; /* of heartbeats; never reset */
    uint32_t transfer_target;
    bool is_timeout_now_sent; /* to transfer_target, since the last heartbeat */
    bool is_noop_due;
    uint64_t transfer_deadline_ticks;
    uint64_t unreadable_since_ticks; /* a majority lacks unreadable entries; RAFT_NEVER: no */

    /* Effects (effects.c). */
    struct raft_message *messages;
    uint32_t message_count;
    uint32_t message_capacity;
    struct raft_send *sends; /* a leader's, between collect and release */
    uint32_t *snapshots;     /* a leader's, between collect and release */
    uint32_t send_capacity;  /* of sends and of snapshots */
    bool is_dirty;
    bool is_collected; /* between raft_collect() and raft_release() */
    enum raft_role reported_role;
    uint32_t reported_leader;
    uint64_t reported_term;
    uint64_t reported_commit;

    /* Leader: bytes proposed and not committed (backlog.c). */
    uint64_t backlog_bytes;
    struct raft_backlog_step backlog[RAFT_BACKLOG_STEPS];
    uint32_t backlog_count;

    /* Read barriers: passed, then failed, then waiting ones, in ascending rounds. */
    uint32_t barrier_count;
    uint32_t barrier_passed_count;
    uint32_t barrier_failed_count;
    uint64_t barriers[RAFT_BARRIERS_MAX];

    /* Nodes whose progress is gone while the host still has a send for them. */
    uint32_t *orphaned;
    uint32_t orphaned_count;
    uint32_t orphaned_capacity;

    /* Membership (reconfigure.c). */
    struct raft_membership membership;
    uint16_t voteless;    /* bit i: membership.voters[i] reported that it may not vote */
    bool is_vote_ordered; /* a won comparison or the host's order replaces the proof of the vote */
    uint64_t membership_index;
    struct raft_membership membership_previous; /* returns if the latest one is truncated */
    uint64_t membership_previous_index;
    uint32_t *observers; /* as the host has named them */
    uint32_t observer_count;
    struct raft_recovery *recovery;     /* NULL: none is under way */
    struct raft_comparison *comparison; /* likewise */
};

/* ---- terms.c ---- */
void raft_terms_load(struct raft *raft, const struct raft_term_span *spans, size_t count);
/* Extends the log to last_index with entries of this term. */
void raft_terms_append(struct raft *raft, uint64_t last_index, uint64_t term);
void raft_terms_truncate(struct raft *raft, uint64_t from_index);
void raft_terms_drop_prefix(struct raft *raft, uint64_t first_index);
/* Empties the log; the entry at index, of this term, is the last one before its beginning. */
void raft_terms_reset(struct raft *raft, uint64_t index, uint64_t term);
uint64_t raft_last_term(const struct raft *raft);
/* Returns the term at an index that must lie in [first_index - 1, last_index]. */
uint64_t raft_term_known(const struct raft *raft, uint64_t index);
/* Finds the largest index in [first_index - 1, index_max] whose term is at most term.  Returns
 * false when there is none. index_max must be at least first_index - 1. */
bool raft_terms_find_last(const struct raft *raft, uint64_t index_max, uint64_t term,
                          uint64_t *index);
/* Returns the last index of the span that holds index. */
uint64_t raft_terms_span_end(const struct raft *raft, uint64_t index);

/* ---- writes.c ---- */
void raft_writes_begin(struct raft *raft, struct raft_write *write);
/* Makes the writes under way prove nothing after index, because the log was truncated there. */
void raft_writes_cap(struct raft *raft, uint64_t index);
bool raft_hard_state_is_saved(const struct raft *raft);

/* ---- election.c ---- */
/* Returns true for a voter, for one whose removal has not committed, and in a recovery. */
bool raft_is_electable(const struct raft *raft);
bool raft_can_campaign(const struct raft *raft);
bool raft_leader_is_alive(const struct raft *raft);
void raft_draw_deadline(struct raft *raft);
/* Returns how long saving the last vote took, up to a limit; 0: less than an election timeout. */
uint64_t raft_slow_save_ticks(const struct raft *raft);
/* Delays this node's next campaign, so that another candidate has time to win. */
void raft_defer_campaign(struct raft *raft);
void raft_become_follower(struct raft *raft, uint64_t term, uint32_t leader);
/* Takes note of a message from the leader of the current term. */
void raft_follow(struct raft *raft, uint32_t leader);
/* Starts a pre-vote, or an election at once if forced. */
void raft_campaign(struct raft *raft, bool forced);
/* Called when the current term and vote have become durable. */
void raft_vote_saved(struct raft *raft);
void raft_push_vote_requests(struct raft *raft);
/* Chooses LEARNER or FOLLOWER after the membership or its commit has changed. */
void raft_refresh_role(struct raft *raft);
void raft_receive_pre_vote(struct raft *raft, const struct raft_message *message);
void raft_receive_vote(struct raft *raft, const struct raft_message *message);
void raft_receive_vote_reply(struct raft *raft, const struct raft_message *message);
void raft_receive_timeout_now(struct raft *raft, const struct raft_message *message);

/* ---- append.c: follower ---- */
void raft_receive_append(struct raft *raft, const struct raft_message *message,
                         struct raft_accepted *accepted);
void raft_receive_heartbeat(struct raft *raft, const struct raft_message *message);
/* Removes the entries from from_index on.  Invariant: commit_index < from_index <= last_index. */
void raft_truncate(struct raft *raft, uint64_t from_index);
/* Adds an entry at the end of the log, on a leader or a follower. */
void raft_append_entry(struct raft *raft, const struct raft_entry *entry);

/* ---- replication.c: leader ---- */
void raft_lead(struct raft *raft);
void raft_stop_leading(struct raft *raft);
/* Starts a round of heartbeats. */
void raft_heartbeat(struct raft *raft);
/* Returns true when a majority has answered within silence_ticks. */
bool raft_quorum_is_active(const struct raft *raft, uint64_t silence_ticks);
void raft_advance_commit(struct raft *raft);
void raft_set_commit(struct raft *raft, uint64_t commit_index);
void raft_receive_append_reply(struct raft *raft, const struct raft_message *message);
void raft_receive_heartbeat_reply(struct raft *raft, const struct raft_message *message);
void raft_receive_snapshot_reply(struct raft *raft, const struct raft_message *message);
/* Returns the highest value that a majority of the voters has reached; own: this node's value. */
uint64_t raft_quorum_value(const struct raft *raft, uint64_t own,
                           uint64_t (*value_of)(const struct raft_progress *progress));

/* ---- backlog.c ---- */
void raft_backlog_add(struct raft *raft, uint64_t last_index, uint64_t bytes);
/* Removes the steps that have committed. */
void raft_backlog_commit(struct raft *raft);

/* ---- progress.c ---- */
/* Returns NULL when the node is this one or not a member, or when this node does not lead. */
struct raft_progress *raft_progress_find(const struct raft *raft, uint32_t node_id);
/* Adds and removes progress after a change of the membership; next_index is for new members. */
void raft_progress_refresh(struct raft *raft, uint64_t next_index);
void raft_progress_free(struct raft *raft);
void raft_progress_enter(struct raft_progress *progress, enum raft_progress_state state,
                         uint64_t next_index);
/* The follower has acknowledged its log up to index. */
void raft_progress_acked(struct raft *raft, struct raft_progress *progress, uint64_t index);
/* The follower has refused an append, and the message tells where the logs may match. */
void raft_progress_refused(struct raft *raft, struct raft_progress *progress,
                           const struct raft_message *message);
/* Frees the ring of appends in flight if it has grown and is empty. */
void raft_progress_shrink(struct raft_progress *progress);
/* Returns true when the host still has a send for a node whose progress is gone. */
bool raft_has_orphaned_send(const struct raft *raft, uint32_t node_id);
bool raft_progress_wants_send(const struct raft *raft, const struct raft_progress *progress);
bool raft_progress_wants_snapshot(const struct raft *raft, const struct raft_progress *progress);
/* Returns true when the follower has the whole log and the commit index, and the leader waits for
 * none of its responses. */
bool raft_progress_is_idle(const struct raft *raft, const struct raft_progress *progress);

/* ---- lag.c ---- */
/* Starts the lag of every follower of a new leader now. */
void raft_lag_begin(struct raft *raft);
/* Updates the lag after a response of the follower. */
void raft_lag_answered(struct raft *raft, struct raft_progress *progress,
                       const struct raft_message *message);
/* Counts the follower as caught up until the end of the quiet period. */
void raft_lag_quiesced(struct raft *raft, struct raft_progress *progress);
/* The follower's connection broke: it must reach the present last index to count as in sync. */
void raft_lag_disconnected(const struct raft *raft, struct raft_progress *progress);

/* ---- quiesce.c ---- */
/* Returns true when a leader's log is committed, and every member has it and knows that. */
bool raft_is_idle(const struct raft *raft);
/* Returns the quiet period that the next round of heartbeats offers, in ticks; 0: none. */
uint32_t raft_quiesce_offer(struct raft *raft);
/* A follower accepts the quiet period of a heartbeat if it has the whole log. */
void raft_quiesce_accept(struct raft *raft, const struct raft_message *heartbeat);
/* A follower heard from its leader before the quiet period ended, and wakes. */
void raft_quiesce_leave(struct raft *raft);
/* A leader takes in a follower's response, and quiesces when all members have accepted. */
void raft_quiesce_accepted(struct raft *raft, struct raft_progress *progress,
                           const struct raft_message *reply);
/* A leader sends heartbeats again. */
void raft_quiesce_end(struct raft *raft);
void raft_quiesce_end_unless_idle(struct raft *raft);

/* ---- reconfigure.c ---- */
void raft_membership_adopt(struct raft *raft, const struct raft_membership *membership,
                           uint64_t index);
/* Returns to the previous membership if the latest one was truncated. */
void raft_membership_truncated(struct raft *raft, uint64_t from_index);
/* Steps down when the commit index has reached a membership without this leader. */
void raft_step_down_if_removed(struct raft *raft);

bool raft_is_member(const struct raft *raft, uint32_t node_id);
bool raft_is_observer(const struct raft *raft, uint32_t node_id);

/* ---- comparison.c ---- */
/* Returns false, and does nothing, when the message belongs to no comparison. */
bool raft_comparison_receive(struct raft *raft, const struct raft_message *message);
void raft_comparison_tick(struct raft *raft);
uint64_t raft_comparison_due_ticks(const struct raft *raft);
void raft_comparison_vote_returned(struct raft *raft);
void raft_comparison_end(struct raft *raft);
/* Asks a node where its log ends. */
void raft_comparison_ask(struct raft *raft, uint32_t node_id);

/* ---- recovery.c ---- */
/* Returns true when the group has a working leader.  A leader whose only voters have forgotten
 * their votes does not count, because it commits nothing. */
bool raft_is_led(const struct raft *raft);
/* Campaigns as the only survivor, after this node has won a comparison. */
void raft_recovery_lead_alone(struct raft *raft);
/* Returns true from that call until this node leads. */
bool raft_recovery_is_alone(const struct raft *raft);
/* Ends a recovery and a comparison. */
void raft_recovery_end(struct raft *raft);
/* Ends a recovery, because a replica outside its election has a more up-to-date log. */
void raft_recovery_outdated(struct raft *raft, uint32_t node_id);
/* Ends a recovery when a message proves that the group or a lost voter still works. */
void raft_recovery_heard(struct raft *raft, const struct raft_message *message);
/* Returns the voters that a candidate asks; in a recovery these include the lost ones. */
const struct raft_membership *raft_electorate(const struct raft *raft);
uint32_t raft_votes_needed(const struct raft *raft);
/* Returns the voters whose votes cannot come, as bits of the electorate. */
uint16_t raft_votes_lost(const struct raft *raft);
/* Returns false when the recovery has had too many campaigns, and has ended. */
bool raft_recovery_begins_campaign(struct raft *raft);
/* Returns true while campaigns of a recovery only find out which voters answer. */
bool raft_recovery_is_probing(const struct raft *raft);
/* Returns true with the entry that follows the no-op of a recovered group: its members. */
bool raft_recovery_take(struct raft *raft, struct raft_entry *entry);

/* ---- membership.c ---- */
/* Returns -1 when the node is not a voter. */
int raft_membership_voter_position(const struct raft_membership *membership, uint32_t node_id);

/* ---- read_barrier.c ---- */
bool raft_barrier_round_is_due(const struct raft *raft);
void raft_barriers_confirm(struct raft *raft);
void raft_barriers_fail(struct raft *raft);

/* ---- vote_return.c ---- */
void raft_nonce_draw(struct raft *raft);
/* Takes the proof that this replica may vote again from a heartbeat, if there is one. */
void raft_receive_proof(struct raft *raft, const struct raft_message *message);
/* Notes whether a voter that answered a campaign has a vote. */
void raft_note_voteless(struct raft *raft, uint32_t node_id, bool is_voteless);
void raft_progress_note_nonce(const struct raft *raft, struct raft_progress *progress,
                              uint64_t nonce);
/* Adds the proof to a heartbeat if its receiver waits for one. */
void raft_offer_proof(const struct raft *raft, const struct raft_progress *progress,
                      struct raft_message *heartbeat);

/* ---- unreadable.c ---- */
/* Steps down when a majority has long lacked entries that this leader cannot read.  Returns whether
 * it did. */
bool raft_step_down_if_unreadable(struct raft *raft);
/* Called when a leader steps down; keeps it out of the next elections if it cannot read its log. */
void raft_defer_campaign_if_unreadable(struct raft *raft);
bool raft_is_campaign_deferred(const struct raft *raft);

/* ---- transfer.c ---- */
/* Returns true when the target of a transfer has the whole log, and TIMEOUT_NOW may leave. */
bool raft_transfer_is_ready(const struct raft *raft);
bool raft_progress_is_active(const struct raft *raft, const struct raft_progress *progress);
/* Returns the active voter with a vote and the longest log, other than this node; 0: none. */
uint32_t raft_most_advanced_voter(const struct raft *raft);

/* ---- effects.c ---- */
/* Adds a message with sender, group and current term filled in; borrowed until the next call. */
struct raft_message *raft_push(struct raft *raft, enum raft_message_kind kind, uint32_t to);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster.h -- a Raft group of several nodes in one thread: the core of each node, a small host
 * around it, a disk that forgets unsaved writes, a network that holds the messages, and an oracle.
 *
 * The driver decides when anything happens: the scenario runner by its script, the simulator by a
 * seed.  The oracle knows every entry ever made and every commit, which no node does.  It aborts
 * with a message as soon as one of Raft's guarantees is broken.
 *
 * Locality: one thread.
 */
#ifndef TESTS_SIM_RAFT_CLUSTER_H
#define TESTS_SIM_RAFT_CLUSTER_H

#include "raft/raft.h"

#include <stdio.h>

#define CLUSTER_NODES_MAX 9
#define CLUSTER_GROUP_ID 7

/* One log entry as a host keeps it; value stands for the payload. */
struct cluster_record {
    struct raft_entry entry;
    uint64_t value;
};

/* Returns the position of the first record that ends at or after index; count when all end before
 * (record.c). */
size_t cluster_record_find(const struct cluster_record *records, size_t count, uint64_t index);

struct cluster_log {
    struct cluster_record *records;
    size_t count;
    size_t capacity;
    /* The prefix before the first record. */
    uint64_t snapshot_index;
    uint64_t snapshot_term;
    struct raft_membership snapshot_membership;
    uint64_t snapshot_membership_index;
};

struct cluster_write {
    struct raft_write write;
    uint64_t submitted_ticks;
    bool is_log_void; /* a snapshot was installed in the meantime: only the hard state counts */
    uint64_t keep_to; /* the disk's log is truncated to here */
    struct cluster_record *records;
    size_t record_count;
};

#define CLUSTER_WRITES_MAX 256
#define CLUSTER_SENDS_MAX 32
#define CLUSTER_BARRIERS_MAX 64

/* Ticks after which a snapshot without a reply counts as failed. */
#define CLUSTER_SNAPSHOT_TICKS 50

/* Upper limit of the ticks for noting that a node may vote again. */
#define CLUSTER_VOTE_NOTE_TICKS 32

struct cluster_barrier {
    uint64_t id;
    uint64_t ledger_end; /* highest index committed anywhere at the request */
    uint64_t round;      /* latest heartbeat that had left at the request */
};

struct cluster_node {
    uint32_t id;
    struct raft *raft; /* NULL: down */
    bool may_vote;
    uint64_t vote_due_ticks; /* when the note that the node may vote is done */
    /* The node's disk was lost while it was a voter, and no later membership without it has
     * committed. */
    bool is_amnesiac;
    uint64_t amnesia_index; /* the membership in which the node was a voter */
    bool is_returning; /* the node's disk was lost, and it has not become a voter with a vote again
                        */
    struct cluster_log log; /* in memory */
    uint64_t submitted_to;  /* the disk holds the log up to here */
    uint64_t applied;
    bool is_membership_doubtful; /* an entry with a membership was added or removed in this turn */

    /* Disk. */
    struct cluster_log disk;
    uint64_t disk_term;
    uint32_t disk_vote;
    uint64_t vote_save_ticks; /* duration of the latest write of term and vote */
    uint64_t voted_term; /* the latest vote that the node sent; not on its disk, so never lost */
    uint32_t voted_for;
    struct cluster_log lost_disk; /* the contents of the disk that was lost last */
    uint64_t damaged_from;        /* entries that the node cannot read; 0: none */
    uint64_t damaged_to;
    bool has_met_damage; /* the node met them when it had to send them; its host forgets that */
    struct cluster_write writes[CLUSTER_WRITES_MAX];
    size_t write_count;

    struct raft_send held_sends[CLUSTER_SENDS_MAX]; /* handed out, not carried out yet */
    size_t held_send_count;
    struct cluster_barrier barriers[CLUSTER_BARRIERS_MAX];
    size_t barrier_count;
    uint64_t barriers_passed;
    uint64_t round; /* its latest heartbeat */
    uint64_t
        round_answered[CLUSTER_NODES_MAX + 1]; /* committed by others, as far as the node knows */
    uint64_t snapshot_deadline_ticks[CLUSTER_NODES_MAX + 1]; /* of transfers to others; 0: none */
    uint64_t led_term; /* latest term in which the node is known to lead */
};

/* A message under way. */
struct cluster_flight {
    uint64_t deliver_ticks;
    uint64_t sequence;
    struct raft_message message;
    struct raft_entry *entries;
    uint64_t *values;
    bool is_snapshot; /* a message between hosts, with log position and membership */
    struct raft_membership membership;
    uint64_t membership_index;
    uint64_t membership_term; /* term of the entry at index */
};

struct cluster_options {
    uint32_t node_count;  /* ids 1..node_count exist */
    uint32_t voter_count; /* 1..voter_count found the group */
    uint64_t seed;
    uint32_t heartbeat_ticks;
    uint32_t election_ticks;
    uint32_t quiesce_ticks;
    uint32_t inflight_messages_max;
    uint64_t inflight_bytes_max;
    uint64_t uncommitted_bytes_max;
    uint32_t entries_per_message_max;
    bool hold_sends;     /* sends wait for cluster_carry_out() */
    uint32_t unreadable; /* sends out of 1,000 that find their entries damaged */
    FILE *trace;         /* NULL: quiet */
};

struct cluster;

struct cluster *cluster_new(const struct cluster_options *options);
void cluster_free(struct cluster *cluster);
struct cluster_node *cluster_node(struct cluster *cluster, uint32_t id);
uint32_t cluster_node_count(const struct cluster *cluster);
uint64_t cluster_now(const struct cluster *cluster);
/* Inputs that the cores have taken: due ticks, messages, saves, calls.  The oracle judges each. */
uint64_t cluster_steps(const struct cluster *cluster);
void cluster_set_now(struct cluster *cluster, uint64_t now_ticks);
void cluster_set_hold_sends(struct cluster *cluster, bool hold_sends);
void cluster_set_trace(struct cluster *cluster, FILE *trace);
void cluster_set_unreadable(struct cluster *cluster, uint32_t unreadable);
/* From now on the node cannot read its entries from first_index to last_index. */
void cluster_damage(struct cluster *cluster, uint32_t id, uint64_t first_index,
                    uint64_t last_index);

/* ---- Before a start: what the disk holds ---- */
void cluster_set_disk(struct cluster *cluster, uint32_t id, uint64_t term, uint32_t vote);
void cluster_add_to_disk(struct cluster *cluster, uint32_t id, uint64_t last_index, uint64_t term);

/* ---- Starts and crashes ---- */
void cluster_start(struct cluster *cluster, uint32_t id);
/* The first saved_writes writes under way reached the disk, the others did not. */
void cluster_crash(struct cluster *cluster, uint32_t id, size_t saved_writes);
/* Returns the newest membership that a running node knows as committed, and its index. */
const struct raft_membership *cluster_committed_membership(const struct cluster_node *node,
                                                           uint64_t *index);
/* The node's disk is lost, and the node comes back without a vote. leader: the group's leader at
 * that time, whose newest committed membership tells whether the node was a voter; 0: it was
 * none. */
void cluster_wipe(struct cluster *cluster, uint32_t id, uint32_t leader);
/* The node's disk loses the entries after keep_to, and the node comes back without a vote. */
void cluster_forget(struct cluster *cluster, uint32_t id, uint64_t keep_to);
/* The node is a voter with a vote again. */
void cluster_returned(struct cluster *cluster, uint32_t id);

/* ---- Inputs; each ends with the node's turn ---- */
void cluster_tick(struct cluster *cluster, uint32_t id);
void cluster_save(struct cluster *cluster, uint32_t id, size_t count);
enum raft_result cluster_propose(struct cluster *cluster, uint32_t id, uint64_t span,
                                 uint64_t bytes);
enum raft_result cluster_change(struct cluster *cluster, uint32_t id,
                                const struct raft_membership *membership);
enum raft_result cluster_barrier(struct cluster *cluster, uint32_t id);
/* An operator tells the node which others are lost for good. */
enum raft_result cluster_recover(struct cluster *cluster, uint32_t id, const uint32_t *lost,
                                 uint32_t lost_count);
/* The same, and that the group is to go on from its newest log. */
enum raft_result cluster_recover_from_newest(struct cluster *cluster, uint32_t id,
                                             const uint32_t *lost, uint32_t lost_count);
void cluster_set_observers(struct cluster *cluster, uint32_t id, const uint32_t *ids,
                           uint32_t count);
enum raft_result cluster_transfer(struct cluster *cluster, uint32_t id, uint32_t target);
void cluster_disconnect(struct cluster *cluster, uint32_t id, uint32_t peer);
void cluster_connect(struct cluster *cluster, uint32_t id, uint32_t peer);
/* The node's host heard nothing of the peer since heard_ticks. */
void cluster_miss(struct cluster *cluster, uint32_t id, uint32_t peer, uint64_t heard_ticks);
/* Removes the beginning of the log up to the last entry that ends at or before index. */
void cluster_compact(struct cluster *cluster, uint32_t id, uint64_t index);
void cluster_carry_out(struct cluster *cluster, uint32_t id);
/* Puts a message into the network by hand. */
void cluster_inject(struct cluster *cluster, const struct raft_message *message,
                    const uint64_t *values);

/* ---- Network ---- */
size_t cluster_flight_count(const struct cluster *cluster);
struct cluster_flight *cluster_flight(struct cluster *cluster, size_t position);
void cluster_deliver(struct cluster *cluster, size_t position); /* and removes it */
/* The same in two steps: the taken message belongs to the caller until it is delivered. */
struct cluster_flight *cluster_take(struct cluster *cluster, size_t position);
void cluster_deliver_taken(struct cluster *cluster, struct cluster_flight *flight);
void cluster_duplicate(struct cluster *cluster, size_t position);
void cluster_drop(struct cluster *cluster, size_t position);

/* ---- Views ---- */
uint64_t cluster_ledger_end(const struct cluster *cluster);
void cluster_print_flight(FILE *file, const struct cluster_flight *flight);
void cluster_print_membership(FILE *file, const struct raft_membership *membership);
const char *cluster_kind_name(enum raft_message_kind kind);

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * peer.h -- another broker, as this shard sees it: its stream, the frame being built in this turn,
 * and the appends that wait for space on the stream.
 *
 * Locality: the shard of its manager.
 */
#ifndef REPLICA_PEER_H
#define REPLICA_PEER_H

#include "replica/frame.h"

#include <stdbool.h>
#include <stdint.h>

struct replica_manager;
struct replica_group;

#define REPLICA_CONTROLLER_GROUP_ID 1
/* A peer with more bytes queued on its stream gets messages but no payload. */
#define REPLICA_PEER_QUEUE_BYTES (8u << 20)

/* A longer quiet period makes idle groups cheaper, and a lost leader that heartbeats.c overlooks is
 * replaced later. */
#define REPLICA_QUIESCE_MS 3000

/* The queues of sends that wait for a peer, in the order in which they are served. */
enum replica_send_kind {
    REPLICA_SEND_ESSENTIAL, /* of the controller and the coordinators, which need no window */
    REPLICA_SEND_UNCOMMITTED,
    REPLICA_SEND_BACKLOG, /* committed entries, for which no producer waits */
    REPLICA_SEND_REFUSED, /* data for a peer that takes none */
    REPLICA_SEND_KINDS
};

/* The group that may use the disk reserve of a full peer.  Several groups at once would use it up
 * before any of them has freed a byte. */
struct reserve_turn {
    uint64_t raft_group_id;
    uint64_t index; /* of the last send */
    uint64_t sent_ns;
};

struct replica_peer {
    uint32_t broker_id;
    struct io_stream *stream; /* NULL: not connected */
    struct replica_frame_writer frame;
    bool is_frame_due; /* false: the open frame holds only commit notices, which may wait */
    struct io_timer notice_timer;                  /* ends that wait */
    struct list waiting_sends[REPLICA_SEND_KINDS]; /* of struct replica_send */
    uint64_t backlog_due_ns; /* from then on, a waiting send of backlog goes before new entries */
    uint64_t refusal_end_ns; /* when the refused sends return to their groups */
    struct reserve_turn reserve_turn;
    uint64_t window_bytes;       /* see replica_peer_set_window() */
    uint64_t inflight_bytes;     /* of all groups (send_window.h) */
    uint64_t reading_bytes;      /* the most that running reads will add to them */
    uint64_t use_end_ticks;      /* until then a group here may count on the peer */
    uint64_t busy_end_ticks;     /* see replica_peer_is_busy() */
    uint64_t payload_ticks;      /* time of its last append */
    uint32_t shard_count;        /* of its broker; 0: it has sent no frame */
    uint32_t shard_stride;       /* see replica_shard_stride() */
    struct shard_watch *watches; /* for each shard that can share groups (heartbeats.c) */
};

/* Returns the peer, and creates it when it is new. */
struct replica_peer *replica_peer_of(struct replica_manager *manager, uint32_t broker_id);
void replica_peer_note_busy(const struct replica_manager *manager, struct replica_peer *peer);
/* Begins the peer's frame of this turn unless it exists.  The peer must be connected. */
void replica_peer_open_frame(struct replica_manager *manager, struct replica_peer *peer);
/* Returns the frame for further items, and begins it if necessary.  Returns NULL when the peer is
 * not connected. */
struct replica_frame_writer *replica_peer_frame(struct replica_manager *manager,
                                                uint32_t broker_id);
/* Sends the open frame first if this payload is large.  Beside other items the largest batch would
 * exceed the receiver's limit. */
void replica_peer_expect_payload(struct replica_manager *manager, uint32_t broker_id,
                                 uint64_t payload_bytes);
/* Returns true when payload may be queued for the broker.  After false, *is_connected (may be NULL)
 * tells whether the queue is full or the peer is not connected. */
bool replica_peer_has_room(struct replica_manager *manager, uint32_t broker_id, bool *is_connected);
struct replica_peer *replica_peer_find(struct replica_manager *manager, uint32_t broker_id);
/* Returns the bytes that wait for the peer's socket, or are being read for it. */
uint64_t replica_peer_unsent_bytes(const struct replica_peer *peer);
/* Asks the owner for streams to the other members of a running group. */
void replica_group_want_members(const struct replica_group *group);
/* Queues the frames of this turn on their streams. */
void replica_peers_flush(struct replica_manager *manager);
/* Sends a message, or counts it as dropped when the peer is not connected. */
void replica_peer_send_message(struct replica_group *group, const struct raft_message *message);
void replica_peers_free(struct replica_manager *manager);

/* ---- append_sender.c ---- */

/* Carries out a send of the core: reads the entries and puts them into the peer's frame. */
void replica_send_append(struct replica_group *group, const struct raft_send *send);
/* Continues sends that waited for space. */
void replica_sends_retry(struct replica_manager *manager);
/* Ends the wait for the learners' rate of sends whose receiver is no longer a learner. */
void replica_sends_release_voters(struct replica_group *group);
/* Returns the waiting sends to the core after the connection was lost. */
void replica_sends_give_up(struct replica_manager *manager, struct replica_peer *peer);
/* Drops the waiting sends of a group that leaves service. */
void replica_sends_forget(struct replica_group *group);
void replica_sends_free(struct replica_manager *manager);

#endif

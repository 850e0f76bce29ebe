/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_link.h -- this shard's permanent connections to the other brokers, one for each.  The
 * replica manager sends its frames over them, and leaders are announced over them.
 *
 * Shard 0 has a link to each broker in the controllers list and to each registered broker.  While
 * the metadata is unknown there is also one to each broker that has stated its address, or was
 * named as the controller leader: a new broker knows few others, and must answer those that bring
 * the metadata.  Later, brokers whose Raft groups send to this one keep such a link.  Such a broker
 * may have registered while this one was away, and may lead the controller group: then only that
 * broker can send the missing metadata, and only if it gets answers.  A broken link is dialled
 * again after 50 ms, then after twice as long each time, up to a second.
 *
 * The other shards have links only to the brokers with which they share a Raft group, or to which
 * they have lately sent a request.  For all others they rely on the link of shard 0.
 *
 * An open connection proves only that the kernel at its other end runs.  So every link sends
 * PeerPing twice a second, an idle one in a large cluster less often.  A broker counts as down
 * while it has not answered for PEER_LINK_RESPONSE_NS, or reports that its disk hangs.  After ten
 * seconds without a response the link closes the connection and dials again: TCP may take a minute
 * to resume after a network failure, and two minutes to notice that a host has lost power.  While a
 * ping waits behind earlier bytes, and these arrive, that counts as a response.
 *
 * Locality: one set for each shard.
 */
#ifndef BROKER_PEER_PEER_LINK_H
#define BROKER_PEER_PEER_LINK_H

#include "base/buf.h"
#include "base/uuid.h"
#include "broker/clock/steady_clock.h"
#include "broker/peer/peer_request_frame.h"
#include "broker/state/fitness.h"
#include "broker/state/shard_service.h"
#include "cluster/cluster.h"
#include "io/stream.h"
#include "wire/cursor.h"

#include <stdbool.h>
#include <stdint.h>

#define PEER_LINK_PING_NS 500000000ull

struct peer_links;
struct peer_profile;

/* The news that a link has of its broker.  Only the link's shard writes it; other shards may read
 * the atomic fields. */
struct peer_status {
    uint32_t broker_id;
    _Atomic bool is_attached;
    _Atomic bool is_gone; /* the connection ended in a way that shows the end of the process */
    _Atomic bool is_reached_by_others; /* although not from here (peer_mesh.h) */
    _Atomic bool disk_answers;
    _Atomic bool has_time;
    _Atomic uint8_t fitness; /* enum fitness */
    _Atomic uint32_t flush_ms;
    _Atomic uint32_t nearest_ms; /* the round trip to its nearest peer */
    _Atomic uint32_t latest_trip_ms;
    _Atomic uint32_t peak_bytes_per_ms; /* without delay; decays with each ping */
    _Atomic uint64_t fitness_since_ns;
    _Atomic uint64_t attached_ns;
    _Atomic uint64_t overdue_ns;      /* from then on the broker counts as down */
    _Atomic int64_t earliest_lead_ms; /* of the broker's time over the monotonic clock here */
    _Atomic int64_t latest_lead_ms;
    _Atomic uint64_t responded_ns; /* or else the time at which the link was made */
    uint64_t running_ns;           /* the last time at which the broker may have served */
    uint64_t broken_since_ns;      /* with is_reached_by_others */
    uint32_t round_trip_ms;        /* lasting */
    uint32_t comparable_trip_ms;   /* the same without the delay of a higher load */
    struct uuid directory_id;      /* with is_attached */
    uint32_t sent_bytes_per_ms;    /* from the last response, as the next */
    uint32_t hot_trip_ms;
    uint32_t reached_count;   /* only on shard 0, as the next */
    uint32_t *reached;        /* the brokers that answer this broker */
    uint64_t asked_ns;        /* when the last answered ping was sent; 0: none was */
    int64_t controller_index; /* from the response to that ping; 0 from the release before */
    bool has_cleanup;
    struct topic_cleanup cleanup; /* the default of topics by the broker's config file */
};

extern const struct shard_service peer_link_service;

/* Dials a broker that this shard needs now. */
void peer_link_want(struct peer_links *links, uint32_t broker_id);
/* Returns the news of this shard's link if that is attached, else of shard 0's; NULL: none. */
const struct peer_status *peer_link_status(const struct peer_links *links, uint32_t broker_id);
const struct peer_status *peer_link_status_of_shard_0(const struct peer_links *links,
                                                      uint32_t broker_id);
/* Iterates over this shard's own links, from position 0. */
struct peer_status *peer_links_next(const struct peer_links *links, size_t *position);
/* Returns the longest time between two pings of a link. */
uint64_t peer_links_ping_ns_max(const struct peer_links *links);
/* Lets all idle links ping with the busy ones next time, within PEER_LINK_PING_NS. */
void peer_links_ping_all_next(struct peer_links *links);

/* Dials the brokers that have no link yet: at the start, and after a broker has registered. */
void peer_links_update(struct peer_links *links);
/* Shard 0: takes the address at which a broker can be reached. */
void peer_links_introduce(struct peer_links *links, uint32_t broker_id, struct wire_string host,
                          uint16_t port);
/* Shard 0: the Raft groups of a broker send to this one over a new connection, so the address that
 * the broker has stated is valid.  Dials the broker if its link is closed for lack of an address.
 * Does nothing when there is no link to the broker. */
void peer_links_spoken_to(struct peer_links *links, uint32_t broker_id);
/* Returns false when no address was stated, or the address is no longer valid. */
bool peer_links_find_introduced(const struct peer_links *links, uint32_t broker_id,
                                char host[CLUSTER_HOST_BYTES_MAX + 1], uint16_t *port);
/* Shard 0: tells whether a broker that this one dials has this address. */
enum io_host_verdict peer_links_compare(struct peer_links *links, const struct io_address *address);
/* A process of the broker has just connected to this one.  On all shards, links to the broker that
 * wait to dial again do so now, and links to an earlier process close.  With broker_id 0, all
 * waiting links dial.  Callable on any shard. */
void peer_links_redial(struct broker_shard *shard, uint32_t broker_id,
                       const struct uuid *incarnation);

#define PEER_LINK_RESPONSE_NS 3000000000ull

/* Returns true when the broker is connected, and has lately answered that it and its disk work. */
bool peer_link_responds(const struct peer_links *links, uint32_t broker_id);
/* Returns true when the broker answers and its connection has been open for this long. */
bool peer_link_has_held(const struct peer_links *links, uint32_t broker_id, uint64_t time_ns);
/* Gets the number of the broker's replicas that are meant to vote and cannot yet, from its last
 * answer.  VOTES_UNKNOWN (vote_watch.h): the broker has no metadata.  Returns false when the broker
 * is not connected or has not answered. */
bool peer_link_votes(const struct peer_links *links, uint32_t broker_id, int32_t *without);
/* Gets the broker's time now, from its last answer, however old.  Returns false without one. */
bool peer_link_time(const struct peer_links *links, uint32_t broker_id, struct time_range *time);
bool peer_link_is_attached(const struct peer_links *links, uint32_t broker_id);
/* Returns the profile from the broker's last hello, also while the broker is down; NULL: the broker
 * was never reached.  Borrowed for this turn. */
const struct peer_profile *peer_link_profile(const struct peer_links *links, uint32_t broker_id);
/* Queues a complete frame for one broker.  Returns false when the link is not attached, or the
 * broker does not serve the request. */
bool peer_link_send(struct peer_links *links, uint32_t broker_id, struct buf *frame);
/* Queues a complete frame on the link of shard 0, where it keeps its order with those for all
 * brokers.  broker_id 0: all. */
void peer_link_send_in_order(struct peer_links *links, uint32_t broker_id, struct buf *frame);
/* Queues a complete frame for every attached broker that serves the request. */
void peer_links_send(struct peer_links *links, struct buf *frame);
/* Complete and send a request that peer_request_frame_begin() has started. */
bool peer_link_send_written(struct peer_links *links, uint32_t broker_id,
                            struct wire_writer *writer);
void peer_links_send_written(struct peer_links *links, struct wire_writer *writer);

/* Sends a request without a response to one broker.  Returns false when the link is not attached.
 * type and encode are those of the request's schema: PASS_LEAD_TYPE, pass_lead_request_encode. */
#define peer_link_notify(links, broker_id, type, encode, message)                                  \
    ({                                                                                             \
        struct wire_writer peer_link_writer;                                                       \
        peer_request_frame_begin(&peer_link_writer, (type), 0);                                    \
        encode((message), 0, &peer_link_writer);                                                   \
        peer_link_send_written((links), (broker_id), &peer_link_writer);                           \
    })

#endif

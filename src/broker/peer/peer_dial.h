/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_dial.h -- an outgoing connection to a broker: connects, verifies the other broker, exchanges
 * PeerHello, and then hands the connection to its owner.
 *
 *     CLOSED -> CONNECTING -> GREETING -> READY -> CLOSED
 *
 * A dial is embedded in its owner, which may open the dial again after on_close.
 *
 * Locality: the shard that dials.
 */
#ifndef BROKER_PEER_PEER_DIAL_H
#define BROKER_PEER_PEER_DIAL_H

#include "base/uuid.h"
#include "broker/identity/generations.h"
#include "broker/peer/peer_profile.h"
#include "cluster/cluster.h"
#include "io/stream.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct peer_dial;

struct peer_dial_handler {
    /* The other broker is verified, and the stream is ready for requests. */
    void (*on_ready)(struct peer_dial *dial);
    /* A complete answer, without its size field; borrowed for the call.  Returning false closes the
     * connection.  NULL: the owner expects no responses. */
    bool (*on_frame)(struct peer_dial *dial, const uint8_t *frame, size_t length);
    /* Called once for each open, whether or not READY was reached.  process_gone: the process at
     * that address has ended (connection refused, reset or closed by the other side). */
    void (*on_close)(struct peer_dial *dial, const char *reason, bool process_gone);
};

enum peer_dial_state {
    PEER_DIAL_CLOSED,
    PEER_DIAL_CONNECTING,
    PEER_DIAL_GREETING,
    PEER_DIAL_READY,
};

struct peer_dial {
    struct broker_shard *shard;
    const struct peer_dial_handler *handler;
    enum peer_dial_state state;
    struct io_stream *stream; /* Invariant: NULL only in CLOSED */
    struct io_timer timer;    /* deadline of PeerHello */
    bool is_closed_by_us;
    bool is_process_gone;     /* as the closer knows */
    const char *close_reason; /* NULL: the stream's reason */
    uint32_t broker_id;
    char host[CLUSTER_HOST_BYTES_MAX + 1];
    uint16_t port;
    uint32_t connect_ms;
    uint64_t greeted_ns;
    struct generation heard_at_hello;
    bool asks_for_founders;                  /* the owner sets this: PEER_ORIGIN_UNDECIDED passes */
    enum peer_origin_verdict origin_verdict; /* of the last attempt */
    /* Known from READY on. */
    struct uuid incarnation;
    struct uuid directory_id;
    uint32_t shard_count;
    bool has_profile;
    struct peer_profile profile; /* stays until the dial is READY again */
};

void peer_dial_init(struct peer_dial *dial, struct broker_shard *shard,
                    const struct peer_dial_handler *handler);
/* Opens a closed dial.  Connection and TLS handshake together may take connect_ms, and so may
 * PeerHello after them.  Resolving the host name has its own time limit (io/stream.h). */
void peer_dial_open(struct peer_dial *dial, uint32_t broker_id, const char *host, uint16_t port,
                    uint32_t connect_ms);
/* Closes the dial.  on_close follows, unless the dial is CLOSED. */
void peer_dial_close(struct peer_dial *dial);
/* Closes the dial for a reason that its owner has found.  reason outlives the dial. */
void peer_dial_give_up(struct peer_dial *dial, const char *reason, bool process_gone);

/* Returns true when the broker of a READY dial takes the type and version of this request. */
bool peer_dial_may_send(const struct peer_dial *dial, const struct buf *frame);

/* Returns the port of peer_advertised. */
uint16_t peer_port_advertised(const struct broker_shard *shard);

/* Finds the address at which a broker listens for other brokers: in the controllers list, else as
 * the broker registered, else as it stated when it connected.  Returns false when the address is
 * unknown. */
bool peer_address_find(const struct broker_shard *shard, uint32_t broker_id,
                       char host[CLUSTER_HOST_BYTES_MAX + 1], uint16_t *port);

#endif

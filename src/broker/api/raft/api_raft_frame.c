/* SPDX-License-Identifier: Apache-2.0
 *
 * api_raft_frame.c -- RaftFrame (1001): hands Raft messages from one shard of another broker to
 * the replica managers of the groups.  Has no response.
 *
 * A broker with as many shards as this one places every group on the same shard number, so its
 * shard n sends only to shard n here.  Otherwise every shard here that can share groups with the
 * sender gets the frame, and takes the messages for its own groups.  The frame is not copied.
 *
 * Locality: the shard of the link (peer_shard.h); deliver_frame() on the shard of the groups.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/api/api.h"
#include "broker/connection/connection.h"
#include "broker/connection/listener.h"
#include "broker/connection/peer_shard.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_presence.h"
#include "broker/state/broker_process.h"

#include <inttypes.h>

struct frame_message {
    struct shard_message message;
    uint32_t from_broker;
    struct buf *buf;
    const uint8_t *frame;
    size_t length;
};

static void deliver_frame(struct shard *shard, struct shard_message *message)
{
    struct frame_message *letter = container_of(message, struct frame_message, message);
    struct broker_shard *state = shard_owner(shard);
    if (!replica_receive_frame(state->replicas, letter->from_broker, letter->buf, letter->frame,
                               letter->length)) {
        trace_warn("dropped an invalid Raft frame from broker %" PRIu32 "", letter->from_broker);
        counter_add(&state->stats.connections_closed_bad_input, 1);
    }
    buf_release(letter->buf);
    memory_free(letter);
}

static void post_frame(const struct request *request, uint32_t to)
{
    struct frame_message *letter = memory_allocate_zeroed(sizeof *letter);
    list_node_init(&letter->message.node);
    letter->message.deliver = deliver_frame;
    letter->from_broker = request->peer_broker_id;
    letter->buf = buf_reference(request->frame);
    letter->frame = request->body;
    letter->length = request->body_length;
    shard_post(request->shard->shard, to, &letter->message);
}

/* Returns true when the sender is the process that holds its broker id. */
static bool claim_id(struct request *request, struct connection *connection)
{
    struct broker_shard *shard = request->shard;
    const struct peer_identity *peer = connection_peer(connection);
    if (peer->holds_id) {
        return true;
    }
    if (!peer_presence_enter(shard->presence, peer, io_now_ns(shard->loop))) {
        listener_report_unauthorized(shard, io_stream_peer_address(connection_stream(connection)),
                                     "broker id is held by another process", "");
        return false;
    }
    connection_set_holds_id(connection);
    peer_links_spoken_to(shard->links, peer->broker_id);
    return true;
}

void api_raft_frame(struct request *request)
{
    struct broker_shard *shard = request->shard;
    struct connection *connection = connection_of(request);
    ensure(connection != NULL && request->peer_broker_id != 0);
    const struct peer_identity *peer = connection_peer(connection);
    if (!claim_id(request, connection)) {
        request_drop(request, "another process has this broker id");
        return;
    }
    peer_shard_heard(connection);

    uint32_t here = broker_shard_id(shard);
    uint32_t count = shard->broker->shard_count;
    uint32_t stride = replica_shard_stride(count, peer->shard_count);
    for (uint32_t to = peer->shard_id % stride; to < count; to += stride) {
        if (to != here) {
            post_frame(request, to);
        }
    }
    bool is_for_us = peer->shard_id % stride == here % stride;
    if (is_for_us && !replica_receive_frame(shard->replicas, peer->broker_id, request->frame,
                                            request->body, request->body_length)) {
        request_drop_malformed(request, "Raft frame");
        return;
    }
    request_end(request);
}

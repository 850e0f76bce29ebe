/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_notify.c -- chooses between the link and the handler here.
 */
#include "broker/call/peer_notify.h"

#include "base/assert.h"
#include "broker/connection/client.h"
#include "broker/connection/nested_request.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_shard.h"

static void ended(void *context, struct wire_writer *body, const char *drop_reason)
{
    (void)context;
    ensure(body == NULL && drop_reason[0] == '\0');
}

void peer_notify_written(struct broker_shard *shard, uint32_t broker_id, struct wire_writer *writer)
{
    if (broker_id != shard->broker_id) {
        (void)peer_link_send_written(shard->links, broker_id, writer);
        return;
    }
    static const struct client this_broker = {.is_broker = true};
    struct buf *frame = peer_request_frame_take(writer);
    const struct nested_request nested = {
        .configuration = shard->hooks->find_request(peer_request_frame_type(frame)),
        .version = peer_request_frame_version(frame),
        .client_id = wire_string_from(NULL),
        .frame = frame,
        .body = frame->data + PEER_REQUEST_HEAD_BYTES,
        .body_length = frame->length_bytes - PEER_REQUEST_HEAD_BYTES,
        .client = &this_broker,
        .peer_broker_id = broker_id,
        .done = ended,
    };
    nested_request_run(shard, &nested);
    buf_release(frame);
}

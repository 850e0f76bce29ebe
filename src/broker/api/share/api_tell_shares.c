/* SPDX-License-Identifier: Apache-2.0
 *
 * api_tell_shares.c -- TellShares (1023): a call about the state of a share-partition, or its
 * answer (share/share_message.h).  Has no response.
 *
 * Locality: the shard of the link.
 */
#include "broker/api/api.h"
#include "broker/share/share_message.h"

void api_tell_shares(struct request *request)
{
    const struct buf_slice body = {request->frame, request->body, request->body_length};
    if (share_message_serve(request->shard, request->peer_broker_id, request->version, body)) {
        request_end(request);
    } else {
        request_drop_malformed(request, "a call about a share-partition is invalid");
    }
}

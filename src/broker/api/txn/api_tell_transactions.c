/* SPDX-License-Identifier: Apache-2.0
 *
 * api_tell_transactions.c -- TellTransactions (1022): verifications, markers and their responses
 * (route/leader_call.h).  Has no response.
 *
 * Locality: the shard of the link.
 */
#include "broker/api/api.h"
#include "broker/coordinator/txn_message.h"

void api_tell_transactions(struct request *request)
{
    const struct buf_slice body = {request->frame, request->body, request->body_length};
    if (txn_message_serve(request->shard, request->peer_broker_id, body)) {
        request_end(request);
    } else {
        request_drop_malformed(request, "a call about a transaction is invalid");
    }
}

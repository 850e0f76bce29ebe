/* SPDX-License-Identifier: Apache-2.0
 *
 * api_append_batch.c -- AppendBatch (1025): appends a batch of another broker's appender
 * (partition/appender.h).  Has no response.
 *
 * Locality: the shard of the link.
 */
#include "broker/api/api.h"
#include "broker/partition/appender.h"

void api_append_batch(struct request *request)
{
    const struct buf_slice body = {request->frame, request->body, request->body_length};
    if (appender_serve(request->shard, request->peer_broker_id, body)) {
        request_end(request);
    } else {
        request_drop_malformed(request, "a batch to append is invalid");
    }
}

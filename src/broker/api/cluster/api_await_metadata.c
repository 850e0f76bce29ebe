/* SPDX-License-Identifier: Apache-2.0
 *
 * api_await_metadata.c -- AwaitMetadata (1017): the controller leader asks a broker whether it has
 * applied a change, and the broker tells when it has (metadata_wait.h).  Has no response.
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/controller/metadata_wait.h"
#include "broker/state/broker_process.h"
#include "wire/await_metadata.h"

void api_await_metadata(struct request *request, struct await_metadata_request *body)
{
    if (body->index < 0) {
        request_drop(request, "the log index is negative");
        return;
    }
    metadata_waits_take(request->shard->metadata_waits,
                        &(struct metadata_wait_message){.from = request->peer_broker_id,
                                                        .wait_id = body->wait_id,
                                                        .index = (uint64_t)body->index,
                                                        .is_applied = body->is_applied});
    request_end(request);
}

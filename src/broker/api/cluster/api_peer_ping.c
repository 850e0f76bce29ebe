/* SPDX-License-Identifier: Apache-2.0
 *
 * api_peer_ping.c -- PeerPing (1015): tells a connected broker that this one is alive, and how
 * many replicas here have no vote (peer_link.h).
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/peer/generation_keeper.h"
#include "broker/reconcile/vote_watch.h"
#include "broker/state/broker_process.h"
#include "broker/state/data_age.h"
#include "wire/peer_ping.h"

void api_peer_ping(struct request *request, struct peer_ping_request *body)
{
    (void)body;
    struct peer_ping_response response;
    peer_ping_response_init(&response);
    response.disk_answers = atomic_load(&request->shard->broker->shards_with_hung_disk) == 0;
    response.replicas_without_vote = vote_watch_without(request->shard);
    response.generation = (int64_t)generation_to_announce(request->shard->broker);
    struct time_range time = data_age_steady_time(request->shard);
    response.earliest_ms = time.earliest_ms;
    response.latest_ms = time.latest_ms;
    peer_ping_respond(request, &response);
}

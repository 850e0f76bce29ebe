/* SPDX-License-Identifier: Apache-2.0
 *
 * api_tell_compacted.c -- TellCompacted (1016): brokers tell each other how far they have
 * compacted their replicas (tombstone_rounds.h).  Has no response.
 *
 * Locality: shard 0, which passes it on to the shards of the groups.
 */
#include "broker/api/api.h"
#include "broker/compaction/tombstone_rounds.h"

/* Returns false for a negative count or id: the protocol has only signed numbers. */
static bool is_sound(const struct tell_compacted_request *body)
{
    bool is_sound = body->round > 0;
    for (int32_t i = 0; i < body->queries_count; i++) {
        is_sound = is_sound && body->queries[i].raft_group_id > 0 && body->queries[i].floor >= 0;
    }
    for (int32_t i = 0; i < body->replies_count; i++) {
        const struct tell_compacted_request_reply *copy = &body->replies[i];
        is_sound = is_sound && copy->raft_group_id > 0 && copy->term >= 0 && copy->copy_id > 0 &&
                   copy->offset >= 0;
    }
    return is_sound;
}

void api_tell_compacted(struct request *request, struct tell_compacted_request *body)
{
    if (!is_sound(body)) {
        request_drop(request, "a count or an id is negative");
        return;
    }
    tombstone_rounds_spread(request->shard, request->peer_broker_id, body);
    request_end(request);
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * live_brokers.c -- see live_brokers.h.
 */
#include "broker/peer/live_brokers.h"

#include "broker/peer/peer_link.h"
#include "broker/peer/peer_presence.h"
#include "broker/state/broker_shard.h"

bool broker_is_live(const struct broker_shard *shard, uint32_t broker_id)
{
    if (cluster_broker_find(shard->metadata, broker_id) == NULL) {
        return false;
    }
    if (broker_id == shard->broker_id) {
        return true;
    }
    if (peer_link_is_attached(shard->links, broker_id)) {
        return peer_link_responds(shard->links, broker_id);
    }
    return shard->presence != NULL &&
           peer_presence_is_live(shard->presence, broker_id, io_now_ns(shard->loop));
}

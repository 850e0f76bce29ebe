/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_endpoints.c -- collects the addresses of leaders, each once.
 *
 * Locality: the shard of the request.
 */
#include "broker/api/leader_endpoints.h"

#include "broker/connection/listener_address.h"
#include "broker/controller/advertised_controller.h"
#include "broker/state/broker_shard.h"

void leader_endpoints_init(struct leader_endpoints *endpoints, struct arena *arena)
{
    *endpoints = (struct leader_endpoints){.arena = arena};
}

static void add_node(struct leader_endpoints *endpoints, const struct request *request,
                     const struct cluster_broker *broker)
{
    for (uint32_t i = 0; i < endpoints->count; i++) {
        if (endpoints->nodes[i].id == (int32_t)broker->id) {
            return;
        }
    }
    struct listener_address address;
    if (!listener_address_find(request, broker, &address)) {
        return;
    }
    if (endpoints->nodes == NULL) {
        endpoints->nodes =
            arena_allocate_array(endpoints->arena, LEADER_ENDPOINTS_MAX, sizeof(*endpoints->nodes));
    }
    if (endpoints->nodes != NULL && endpoints->count < LEADER_ENDPOINTS_MAX) {
        endpoints->nodes[endpoints->count++] = (struct leader_endpoint){
            .id = (int32_t)broker->id,
            .host = wire_string_from(address.host),
            .port = address.port,
            .rack = wire_string_from(broker->rack[0] == '\0' ? NULL : broker->rack),
        };
    }
}

struct topic_place_leader leader_endpoints_add(struct leader_endpoints *endpoints,
                                               const struct request *request,
                                               const struct scatter_item *item)
{
    const struct broker_shard *shard = request->shard;
    struct topic_place_leader leader = {-1, -1};
    if (item->term > 0) {
        leader.epoch = (int32_t)item->term;
    }
    const struct cluster_broker *broker =
        item->leader == 0 ? NULL : cluster_broker_find(shard->metadata, item->leader);
    if (broker == NULL && item->raft_group_id != 0) {
        leader = topic_place_leader(shard, item->raft_group_id);
        broker = leader.id < 0 ? NULL : cluster_broker_find(shard->metadata, (uint32_t)leader.id);
    }
    if (broker != NULL) {
        leader.id = (int32_t)broker->id;
        add_node(endpoints, request, broker);
    }
    return leader;
}

bool leader_endpoints_reach(const struct request *request, uint32_t broker_id)
{
    const struct cluster_broker *broker = cluster_broker_find(request->shard->metadata, broker_id);
    struct listener_address address;
    return broker != NULL && listener_address_find(request, broker, &address);
}

int32_t leader_endpoints_controller(const struct request *request)
{
    int32_t id = advertised_controller(request->shard);
    return id < 0 || leader_endpoints_reach(request, (uint32_t)id)
               ? id
               : (int32_t)request->shard->broker_id;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_mesh.h -- compares the links of this broker with those that its peers report.
 *
 * A broker cannot tell by itself whether a silent peer is down, or only the link between the two.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_PEER_PEER_MESH_H
#define BROKER_PEER_PEER_MESH_H

#include "broker/state/broker_shard.h"

struct peer_mesh {
    uint32_t broken_to;  /* a broker that for seconds only others have reached; 0: none */
    bool is_at_fault;    /* this broker has as many broken links as the other end of one */
    uint32_t nearest_ms; /* lasting round trips */
    uint32_t slowest_ms;
    uint32_t slowest_to;
    /* The delays of the second fastest peer, because it takes two to commit without this broker.
     * UINT32_MAX: there are no two. */
    uint32_t others_flush_ms;
    uint32_t others_nearest_ms;
    bool is_hot;                 /* this broker sends over twice the mean of its peers */
    uint32_t others_hot_trip_ms; /* the highest */
};

/* Also updates is_reached_by_others of all links. */
struct peer_mesh peer_mesh_judge(struct broker_shard *shard);
uint32_t peer_mesh_sent_bytes_per_ms(const struct broker *broker);
/* Returns true when a peer's latest response lists the broker as reached.  Unlike
 * is_reached_by_others this needs no time to come true, and stays true for seconds after a death.
 */
bool peer_mesh_is_reached_by_peer(const struct broker_shard *shard, uint32_t broker_id);
/* Lists the brokers that answer, and returns their number. */
uint32_t peer_mesh_list_reached(const struct broker_shard *shard,
                                uint32_t reached[CLUSTER_BROKERS_MAX], uint32_t *nearest_ms);

#endif

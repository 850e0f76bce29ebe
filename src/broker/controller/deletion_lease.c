/* SPDX-License-Identifier: Apache-2.0
 *
 * deletion_lease.c -- see deletion_lease.h.
 */
#include "broker/controller/deletion_lease.h"

#include "base/time_units.h"
#include "broker/controller/metadata_wait.h"
#include "broker/peer/cluster_time.h"
#include "broker/peer/peer_link.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"

#define FIRST_LEASE_PAUSE_NS 50000000ull

struct lease {
    uint64_t end_ns;
    int64_t majority_lead_ms;
    int64_t majority_spread_ms;
    struct topic_cleanup cleanup;
};

/* Returns false when the metadata is not loaded, or the controller replica does not run. */
static bool view_replica(const struct broker_shard *shard, struct replica_group_view *view)
{
    if (!shard->metadata_is_loaded ||
        !replica_group_is_running(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID)) {
        return false;
    }
    replica_group_view(replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID), view);
    return true;
}

int64_t deletion_lease_controller_index(const struct broker_shard *shard)
{
    struct replica_group_view view;
    return view_replica(shard, &view) ? (int64_t)view.last_index : -1;
}

/* Returns a time at which the voter had no entry that is not applied here; 0: none is known. */
static uint64_t confirmed_ns(const struct broker_shard *shard,
                             const struct replica_group_view *view, uint32_t voter_id)
{
    if (voter_id == shard->broker_id) {
        return view->last_index <= view->applied_index ? io_now_ns(shard->loop) : 0;
    }
    const struct peer_status *status = peer_link_status_of_shard_0(shard->links, voter_id);
    bool confirms = status != NULL && status->controller_index >= 0 &&
                    (uint64_t)status->controller_index <= view->applied_index;
    return confirms ? status->asked_ns : 0;
}

/* Returns the latest time that a majority of the voters has confirmed; 0: there is none. */
static uint64_t majority_confirmed_ns(const struct broker_shard *shard,
                                      const struct replica_group_view *view)
{
    uint64_t descending[RAFT_MEMBERS_MAX] = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < view->member_count; i++) {
        if (view->members[i].is_voter) {
            uint64_t time_ns = confirmed_ns(shard, view, view->members[i].node_id);
            uint32_t place = count++;
            for (; place > 0 && descending[place - 1] < time_ns; place--) {
                descending[place] = descending[place - 1];
            }
            descending[place] = time_ns;
        }
    }
    return descending[count / 2];
}

/* A broker that is down counts with its last response, until it leaves the cluster. */
static struct topic_cleanup common_cleanup(const struct broker_shard *shard)
{
    struct topic_cleanup cleanup = topic_cleanup_of(&shard->config->topic_defaults);
    size_t position = 0;
    const struct cluster_broker *broker;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        const struct peer_status *status = peer_link_status_of_shard_0(shard->links, broker->id);
        if (status != NULL && status->has_cleanup) {
            cleanup = topic_cleanup_common(cleanup, status->cleanup);
        }
    }
    return cleanup;
}

static void take_lease(struct broker_shard *shard, const void *data)
{
    const struct lease *lease = data;
    if (shard->is_closing) {
        return;
    }
    if (topic_cleanup_store(lease->cleanup, &shard->topic_defaults)) {
        broker_shard_own_metadata(shard);
        shard->hooks->metadata_changed(
            shard, &(struct cluster_change){.kind = CLUSTER_CHANGE_BROKER_CONFIG});
    }
    data_age_take_majority(shard, lease->majority_lead_ms, lease->majority_spread_ms);
    if (lease->end_ns > shard->deletion_lease_ns) {
        shard->deletion_lease_ns = lease->end_ns;
    }
}

static bool knows_another_clock(const struct broker_shard *shard)
{
    struct time_range time;
    size_t position = 0;
    const struct cluster_broker *broker = cluster_broker_next(shard->metadata, &position);
    while (broker != NULL && !peer_link_time(shard->links, broker->id, &time)) {
        broker = cluster_broker_next(shard->metadata, &position);
    }
    return broker != NULL;
}

/* While more clocks are awaited, two are enough to cast doubt on each other, but not to delete. */
static void renew(struct broker_shard *shard)
{
    struct replica_group_view view;
    struct time_range time;
    if (!view_replica(shard, &view)) {
        return;
    }
    bool has_all_clocks = cluster_time(shard, &time);
    if (!has_all_clocks && !knows_another_clock(shard)) {
        return;
    }
    uint64_t begin_ns = has_all_clocks ? majority_confirmed_ns(shard, &view) : 0;
    int64_t monotonic_ms = (int64_t)(io_now_ns(shard->loop) / NS_PER_MS);
    const struct lease lease = {
        .end_ns = begin_ns > 0 ? begin_ns + METADATA_WAIT_NS : 0,
        .majority_lead_ms = time.earliest_ms - monotonic_ms,
        .majority_spread_ms = time.latest_ms - time.earliest_ms,
        .cleanup = common_cleanup(shard),
    };
    take_lease(shard, &lease);
    for (uint32_t to = 1; to < broker_shard_count(shard->broker); to++) {
        shard_notify(shard, to, take_lease, &lease, sizeof lease);
    }
}

/* Records can come before the first tick, and any may be old while the common time is unknown. */
static void learn_time(struct broker_shard *shard)
{
    if (shard->majority_lead_ms == 0) {
        renew(shard);
    }
}

/* A broker that has started on a full disk should soon be able to delete. */
static uint64_t pause_ns(const struct broker_shard *shard)
{
    return shard->deletion_lease_ns == 0 ? FIRST_LEASE_PAUSE_NS : PEER_LINK_PING_NS;
}

const struct shard_service deletion_lease_service = {
    .name = "deletion_lease",
    .is_for_shard_0 = true,
    .end_turn = learn_time,
    .tick = renew,
    .next_tick_ns = pause_ns,
};

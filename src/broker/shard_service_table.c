/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_service_table.c -- the services of a shard, in the order in which they take each step
 * (state/shard_service.h).
 */
#include "broker/backup/backup_keeper.h"
#include "broker/backup/backup_pins.h"
#include "broker/balancer/balancer.h"
#include "broker/call/peer_call.h"
#include "broker/compaction/partition_compaction.h"
#include "broker/compaction/tombstone_rounds.h"
#include "broker/connection/connection.h"
#include "broker/connection/connection_trim.h"
#include "broker/controller/controller_applier.h"
#include "broker/controller/controller_maintenance.h"
#include "broker/controller/deleted_names.h"
#include "broker/controller/deletion_lease.h"
#include "broker/controller/forward.h"
#include "broker/controller/founding.h"
#include "broker/controller/metadata_wait.h"
#include "broker/controller/raft_group_flow.h"
#include "broker/controller/registration.h"
#include "broker/controller/start_wait.h"
#include "broker/coordinator/group_host.h"
#include "broker/disk/alive_mark.h"
#include "broker/disk/disk_probe.h"
#include "broker/disk/disk_space.h"
#include "broker/fitness/fitness_watch.h"
#include "broker/fitness/leader_drain.h"
#include "broker/fitness/vote_watch.h"
#include "broker/ownership/archive_owner.h"
#include "broker/ownership/archive_store.h"
#include "broker/partition/appender.h"
#include "broker/partition/partition_retention.h"
#include "broker/partition/partition_scatter.h"
#include "broker/partition/record_read.h"
#include "broker/partition/time_audit.h"
#include "broker/peer/generation_keeper.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_presence.h"
#include "broker/reconcile/leader_balance.h"
#include "broker/reconcile/reconciler.h"
#include "broker/reconcile/repair.h"
#include "broker/remote/producer_ids.h"
#include "broker/route/delayed_operation.h"
#include "broker/route/leader_call.h"
#include "broker/route/leader_feed.h"
#include "broker/shard_parts.h"
#include "broker/share/share_fetch.h"
#include "broker/state/data_age.h"
#include "broker/tier/remote_cache.h"
#include "broker/tier/tier_leader.h"
#include "broker/validation/subject_cache.h"

static void start_connections(struct broker_shard *shard)
{
    if (broker_shard_id(shard) == 0) {
        connection_trim_watch_heap(shard->connections);
    }
}

static void close_connections(struct broker_shard *shard)
{
    connection_table_close_all(shard->connections);
}

static bool has_no_connections(const struct broker_shard *shard)
{
    return connection_table_is_empty(shard->connections);
}

/* The shard makes the connection table itself, whose turn hook runs before the Raft groups. */
static const struct shard_service connection_service = {
    .start = start_connections,
    .close = close_connections,
    .is_idle = has_no_connections,
};

const struct shard_service *const shard_service_table[] = {
    &data_age_service,
    &start_wait_service, /* before any other delayed operation */
    &disk_space_service, /* before the first write */
    &time_audit_service, /* before the partitions, which leave its queue when they are freed */
    &archive_store_service,
    &leader_feed_service,
    &leader_call_service,
    &controller_service, /* before the partitions: Raft groups open one after the other */
    &stored_partitions_service,
    &fetch_service,
    &remote_cache_service,
    &delayed_operation_service, /* after all whose end of a turn may fulfil a condition */
    &connection_service,
    &record_read_service,
    &share_service,
    &peer_link_service,
    &peer_call_service,
    &producer_id_service,
    &appender_service,
    &subject_cache_service,
    &assignor_service,
    &deletion_lease_service,
    &retention_service,
    &tier_service,
    &compaction_service,
    &tombstone_rounds_service,
    &reconciler_service,
    &repair_service,
    &leader_balance_service,
    &vote_watch_service,
    &disk_probe_service,
    &fitness_watch_service,
    &leader_drain_service,
    &alive_mark_service,
    &peer_presence_service,
    &generation_keeper_service,
    &founding_service,
    &controller_maintenance_service,
    &balancer_service,
    &forwarder_service,
    &metadata_wait_service,
    &deleted_names_service,
    &registration_service,
    &raft_group_flow_service,
    &backup_pins_service,
    &archive_owner_service,
    &backup_keeper_service,
    NULL,
};

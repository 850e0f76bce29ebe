/* SPDX-License-Identifier: Apache-2.0
 *
 * fake_peer_handlers.c -- replaces the handlers of requests between brokers and of SASL, and the
 * connections of share sessions.  The request table needs them, but these tests never call them.
 */
#include "base/assert.h"
#include "broker/peer/peer_link.h"
#include "broker/reconcile/group_order.h"
#include "broker/reconcile/reconciler.h"

#define NOT_RUN(name)                                                                              \
    void name(void);                                                                               \
    void name(void)                                                                                \
    {                                                                                              \
        unreachable_code();                                                                        \
    }

NOT_RUN(archive_ownership)
NOT_RUN(tier_free_followers)
NOT_RUN(peer_shard_relay)
NOT_RUN(connection_attachments)
NOT_RUN(connection_of)
NOT_RUN(peer_call_start)
NOT_RUN(api_peer_hello)
NOT_RUN(api_raft_frame)
NOT_RUN(api_forward)
NOT_RUN(api_stop_partition_raft_group)
NOT_RUN(api_announce_leaders)
NOT_RUN(api_register_broker)
NOT_RUN(api_allocate_producer_ids)
NOT_RUN(api_restore_metadata)
NOT_RUN(api_restore_schemas)
NOT_RUN(api_readmit_replica)
NOT_RUN(api_withdraw_replica)
NOT_RUN(api_complete_reassignment)
NOT_RUN(api_find_founders)
NOT_RUN(api_give_up_directories)
NOT_RUN(api_recover_groups)
NOT_RUN(api_survey_broker)
NOT_RUN(api_measure_lag)
NOT_RUN(api_pass_lead)
NOT_RUN(api_peer_ping)
NOT_RUN(api_alter_backups)
NOT_RUN(api_describe_backups)
NOT_RUN(api_call_registry)
NOT_RUN(api_tell_backup)
NOT_RUN(api_tell_compacted)
NOT_RUN(api_await_metadata)
NOT_RUN(api_unregister_broker)
NOT_RUN(api_recommission_broker)
NOT_RUN(api_drain_broker)
NOT_RUN(api_claim_archive)
NOT_RUN(api_balance_cluster)
NOT_RUN(api_update_features)
NOT_RUN(api_sasl_handshake)
NOT_RUN(api_sasl_authenticate)

/* No other broker is connected. */
const struct peer_profile *peer_link_profile(const struct peer_links *links, uint32_t broker_id)
{
    (void)links;
    (void)broker_id;
    return NULL;
}

bool peer_link_is_attached(const struct peer_links *links, uint32_t broker_id)
{
    (void)links;
    (void)broker_id;
    return false;
}

bool peer_link_time(const struct peer_links *links, uint32_t broker_id, struct time_range *time)
{
    (void)time;
    return peer_link_is_attached(links, broker_id);
}

bool peer_link_send_written(struct peer_links *links, uint32_t broker_id,
                            struct wire_writer *writer)
{
    wire_writer_free(writer);
    return peer_link_is_attached(links, broker_id);
}

/* The handler of StartPartitionRaftGroup is the real one, and its test replaces these functions.
 * They keep the reconciler out of the other programs. */
__attribute__((weak)) bool reconciler_knows_founding(const struct broker_shard *shard)
{
    (void)shard;
    unreachable_code();
}

__attribute__((weak)) bool reconciler_must_join(const struct broker_shard *shard,
                                                uint64_t raft_group_id)
{
    (void)shard;
    (void)raft_group_id;
    unreachable_code();
}

__attribute__((weak)) void group_order_start(struct broker_shard *shard,
                                             const struct partition_spec *spec,
                                             const char *objection, group_order_done done,
                                             void *context)
{
    (void)shard;
    (void)spec;
    (void)objection;
    (void)done;
    (void)context;
    unreachable_code();
}

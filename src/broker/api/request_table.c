/* SPDX-License-Identifier: Apache-2.0
 *
 * request_table.c -- lists every request type with its class, versions and handler.
 *
 * A new request type needs a row here, and one in access/rights_table.c if clients send it.  Types
 * from 1000 upward are Flotilla's own; all but RecommissionBroker exist only between brokers.
 * Invariant: rows ascend by type.
 */
#include "broker/api/request_table.h"
#include "broker/api/api.h"
#include "broker/connection/request.h"

#include <stddef.h>

#define NOT_FLEXIBLE INT16_MAX

static const struct request_configuration configurations[] = {
    /* type, name, class, lowest and highest version served, lowest one in ApiVersions, first
     * flexible one, handler */
    {PRODUCE_TYPE, "Produce", REQUEST_DATA, 3, 13, 0, 9, api_produce},
    {FETCH_TYPE, "Fetch", REQUEST_DATA, 4, 18, 4, 12, api_fetch},
    {LIST_OFFSETS_TYPE, "ListOffsets", REQUEST_DATA, 0, 11, 0, 6, api_list_offsets},
    {METADATA_TYPE, "Metadata", REQUEST_METADATA_READ, 0, 13, 0, 9, api_metadata},
    {OFFSET_COMMIT_TYPE, "OffsetCommit", REQUEST_DATA, 0, 10, 0, 8, api_offset_commit},
    {OFFSET_FETCH_TYPE, "OffsetFetch", REQUEST_DATA, 0, 10, 0, 6, api_offset_fetch},
    {FIND_COORDINATOR_TYPE, "FindCoordinator", REQUEST_METADATA_READ, 0, 6, 0, 3,
     api_find_coordinator},
    {JOIN_GROUP_TYPE, "JoinGroup", REQUEST_DATA, 0, 9, 0, 6, api_join_group},
    {HEARTBEAT_TYPE, "Heartbeat", REQUEST_DATA, 0, 4, 0, 4, api_heartbeat},
    {LEAVE_GROUP_TYPE, "LeaveGroup", REQUEST_DATA, 0, 5, 0, 4, api_leave_group},
    {SYNC_GROUP_TYPE, "SyncGroup", REQUEST_DATA, 0, 5, 0, 4, api_sync_group},
    {DESCRIBE_GROUPS_TYPE, "DescribeGroups", REQUEST_DATA, 0, 6, 0, 5, api_describe_groups},
    {LIST_GROUPS_TYPE, "ListGroups", REQUEST_DATA, 0, 5, 0, 3, api_list_groups},
    {SASL_HANDSHAKE_TYPE, "SaslHandshake", REQUEST_METADATA_READ, 0, 1, 0, NOT_FLEXIBLE,
     api_sasl_handshake},
    {API_VERSIONS_TYPE, "ApiVersions", REQUEST_METADATA_READ, 0, 5, 0, 3, api_api_versions},
    {CREATE_TOPICS_TYPE, "CreateTopics", REQUEST_ON_CONTROLLER, 0, 7, 0, 5, api_create_topics},
    {DELETE_TOPICS_TYPE, "DeleteTopics", REQUEST_ON_CONTROLLER, 0, 6, 0, 4, api_delete_topics},
    {DELETE_RECORDS_TYPE, "DeleteRecords", REQUEST_DATA, 0, 2, 0, 2, api_delete_records},
    {INIT_PRODUCER_ID_TYPE, "InitProducerId", REQUEST_METADATA_READ, 0, 5, 0, 2,
     api_init_producer_id},
    {OFFSET_FOR_LEADER_EPOCH_TYPE, "OffsetForLeaderEpoch", REQUEST_DATA, 0, 4, 0, 4,
     api_offset_for_leader_epoch},
    {ADD_PARTITIONS_TO_TXN_TYPE, "AddPartitionsToTxn", REQUEST_DATA, 0, 5, 0, 3,
     api_add_partitions_to_txn},
    {ADD_OFFSETS_TO_TXN_TYPE, "AddOffsetsToTxn", REQUEST_DATA, 0, 4, 0, 3, api_add_offsets_to_txn},
    {END_TXN_TYPE, "EndTxn", REQUEST_DATA, 0, 5, 0, 3, api_end_txn},
    {WRITE_TXN_MARKERS_TYPE, "WriteTxnMarkers", REQUEST_DATA, 0, 2, 0, 1, api_write_txn_markers},
    {TXN_OFFSET_COMMIT_TYPE, "TxnOffsetCommit", REQUEST_DATA, 0, 6, 0, 3, api_txn_offset_commit},
    {DESCRIBE_ACLS_TYPE, "DescribeAcls", REQUEST_METADATA_READ, 0, 3, 0, 2, api_describe_acls},
    {CREATE_ACLS_TYPE, "CreateAcls", REQUEST_ON_CONTROLLER, 0, 3, 0, 2, api_create_acls},
    {DELETE_ACLS_TYPE, "DeleteAcls", REQUEST_ON_CONTROLLER, 0, 3, 0, 2, api_delete_acls},
    {DESCRIBE_CONFIGS_TYPE, "DescribeConfigs", REQUEST_METADATA_READ, 0, 4, 0, 4,
     api_describe_configs},
    {ALTER_CONFIGS_TYPE, "AlterConfigs", REQUEST_ON_CONTROLLER, 0, 2, 0, 2, api_alter_configs},
    {ALTER_REPLICA_LOG_DIRS_TYPE, "AlterReplicaLogDirs", REQUEST_METADATA_READ, 0, 2, 0, 2,
     api_alter_replica_log_dirs},
    {DESCRIBE_LOG_DIRS_TYPE, "DescribeLogDirs", REQUEST_DATA, 0, 5, 0, 2, api_describe_log_dirs},
    {SASL_AUTHENTICATE_TYPE, "SaslAuthenticate", REQUEST_METADATA_READ, 0, 2, 0, 2,
     api_sasl_authenticate},
    {CREATE_PARTITIONS_TYPE, "CreatePartitions", REQUEST_ON_CONTROLLER, 0, 3, 0, 2,
     api_create_partitions},
    {DELETE_GROUPS_TYPE, "DeleteGroups", REQUEST_DATA, 0, 3, 0, 2, api_delete_groups},
    {ELECT_LEADERS_TYPE, "ElectLeaders", REQUEST_ON_CONTROLLER, 0, 2, 0, 2, api_elect_leaders},
    {INCREMENTAL_ALTER_CONFIGS_TYPE, "IncrementalAlterConfigs", REQUEST_ON_CONTROLLER, 0, 1, 0, 1,
     api_incremental_alter_configs},
    {ALTER_PARTITION_REASSIGNMENTS_TYPE, "AlterPartitionReassignments", REQUEST_ON_CONTROLLER, 0, 1,
     0, 0, api_alter_partition_reassignments},
    {LIST_PARTITION_REASSIGNMENTS_TYPE, "ListPartitionReassignments", REQUEST_ON_CONTROLLER, 0, 0,
     0, 0, api_list_partition_reassignments},
    {OFFSET_DELETE_TYPE, "OffsetDelete", REQUEST_DATA, 0, 0, 0, NOT_FLEXIBLE, api_offset_delete},
    {DESCRIBE_CLIENT_QUOTAS_TYPE, "DescribeClientQuotas", REQUEST_METADATA_READ, 0, 1, 0, 1,
     api_describe_client_quotas},
    {ALTER_CLIENT_QUOTAS_TYPE, "AlterClientQuotas", REQUEST_ON_CONTROLLER, 0, 1, 0, 1,
     api_alter_client_quotas},
    {DESCRIBE_USER_SCRAM_CREDENTIALS_TYPE, "DescribeUserScramCredentials", REQUEST_METADATA_READ, 0,
     0, 0, 0, api_describe_user_scram_credentials},
    {ALTER_USER_SCRAM_CREDENTIALS_TYPE, "AlterUserScramCredentials", REQUEST_ON_CONTROLLER, 0, 0, 0,
     0, api_alter_user_scram_credentials},
    {DESCRIBE_QUORUM_TYPE, "DescribeQuorum", REQUEST_ON_CONTROLLER, 0, 2, 0, 0,
     api_describe_quorum},
    {UPDATE_FEATURES_TYPE, "UpdateFeatures", REQUEST_ON_CONTROLLER, 0, 2, 0, 0,
     api_update_features},
    {DESCRIBE_CLUSTER_TYPE, "DescribeCluster", REQUEST_METADATA_READ, 0, 2, 0, 0,
     api_describe_cluster},
    {DESCRIBE_PRODUCERS_TYPE, "DescribeProducers", REQUEST_DATA, 0, 0, 0, 0,
     api_describe_producers},
    {UNREGISTER_BROKER_TYPE, "UnregisterBroker", REQUEST_ON_CONTROLLER, 0, 0, 0, 0,
     api_unregister_broker},
    {DESCRIBE_TRANSACTIONS_TYPE, "DescribeTransactions", REQUEST_DATA, 0, 0, 0, 0,
     api_describe_transactions},
    {LIST_TRANSACTIONS_TYPE, "ListTransactions", REQUEST_DATA, 0, 2, 0, 0, api_list_transactions},
    {CONSUMER_GROUP_HEARTBEAT_TYPE, "ConsumerGroupHeartbeat", REQUEST_DATA, 0, 1, 0, 0,
     api_consumer_group_heartbeat},
    {CONSUMER_GROUP_DESCRIBE_TYPE, "ConsumerGroupDescribe", REQUEST_DATA, 0, 1, 0, 0,
     api_consumer_group_describe},
    {LIST_CONFIG_RESOURCES_TYPE, "ListConfigResources", REQUEST_METADATA_READ, 0, 1, 0, 0,
     api_list_config_resources},
    {DESCRIBE_TOPIC_PARTITIONS_TYPE, "DescribeTopicPartitions", REQUEST_METADATA_READ, 0, 0, 0, 0,
     api_describe_topic_partitions},
    {PEER_HELLO_TYPE, "PeerHello", REQUEST_INTER_BROKER, 0, 0, 0, NOT_FLEXIBLE, api_peer_hello},
    {RAFT_FRAME_TYPE, "RaftFrame", REQUEST_INTER_BROKER, 0, 0, 0, 0, api_raft_frame},
    {FORWARD_TYPE, "Forward", REQUEST_INTER_BROKER, 0, 0, 0, NOT_FLEXIBLE, api_forward},
    {START_PARTITION_RAFT_GROUP_TYPE, "StartPartitionRaftGroup", REQUEST_INTER_BROKER, 0, 0, 0,
     NOT_FLEXIBLE, api_start_partition_raft_group},
    {STOP_PARTITION_RAFT_GROUP_TYPE, "StopPartitionRaftGroup", REQUEST_INTER_BROKER, 0, 0, 0,
     NOT_FLEXIBLE, api_stop_partition_raft_group},
    {ANNOUNCE_LEADERS_TYPE, "AnnounceLeaders", REQUEST_INTER_BROKER, 0, 0, 0, NOT_FLEXIBLE,
     api_announce_leaders},
    {REGISTER_BROKER_TYPE, "RegisterBroker", REQUEST_CONTROLLER, 0, 1, 0, NOT_FLEXIBLE,
     api_register_broker},
    {ALLOCATE_PRODUCER_IDS_TYPE, "AllocateProducerIds", REQUEST_CONTROLLER, 0, 0, 0, NOT_FLEXIBLE,
     api_allocate_producer_ids},
    {READMIT_REPLICA_TYPE, "ReadmitReplica", REQUEST_INTER_BROKER, 0, 0, 0, NOT_FLEXIBLE,
     api_readmit_replica},
    {FIND_FOUNDERS_TYPE, "FindFounders", REQUEST_INTER_BROKER, 0, 0, 0, NOT_FLEXIBLE,
     api_find_founders},
    {RECOMMISSION_BROKER_TYPE, "RecommissionBroker", REQUEST_ON_CONTROLLER, 0, 0, 0, 0,
     api_recommission_broker},
    {WITHDRAW_REPLICA_TYPE, "WithdrawReplica", REQUEST_INTER_BROKER, 0, 0, 0, NOT_FLEXIBLE,
     api_withdraw_replica},
    {COMPLETE_REASSIGNMENT_TYPE, "CompleteReassignment", REQUEST_INTER_BROKER, 0, 0, 0,
     NOT_FLEXIBLE, api_complete_reassignment},
    {PASS_LEAD_TYPE, "PassLead", REQUEST_INTER_BROKER, 0, 0, 0, NOT_FLEXIBLE, api_pass_lead},
    {PEER_PING_TYPE, "PeerPing", REQUEST_INTER_BROKER, 0, 1, 0, NOT_FLEXIBLE, api_peer_ping},
    {TELL_COMPACTED_TYPE, "TellCompacted", REQUEST_INTER_BROKER, 0, 0, 0, NOT_FLEXIBLE,
     api_tell_compacted},
    {AWAIT_METADATA_TYPE, "AwaitMetadata", REQUEST_INTER_BROKER, 0, 0, 0, NOT_FLEXIBLE,
     api_await_metadata},
    {GIVE_UP_DIRECTORIES_TYPE, "GiveUpDirectories", REQUEST_CONTROLLER, 0, 0, 0, NOT_FLEXIBLE,
     api_give_up_directories},
    {RECOVER_GROUPS_TYPE, "RecoverGroups", REQUEST_INTER_BROKER, 0, 1, 0, NOT_FLEXIBLE,
     api_recover_groups},
    {SURVEY_BROKER_TYPE, "SurveyBroker", REQUEST_INTER_BROKER, 0, 1, 0, 0, api_survey_broker},
    {MEASURE_LAG_TYPE, "MeasureLag", REQUEST_INTER_BROKER, 0, 0, 0, 0, api_measure_lag},
    {TELL_TRANSACTIONS_TYPE, "TellTransactions", REQUEST_INTER_BROKER, 0, 0, 0, NOT_FLEXIBLE,
     api_tell_transactions},
};

size_t request_configuration_count(void)
{
    return sizeof configurations / sizeof configurations[0];
}

const struct request_configuration *request_configuration_at(size_t position)
{
    return position < request_configuration_count() ? &configurations[position] : NULL;
}

const struct request_configuration *request_configuration_find(int16_t type)
{
    size_t low = 0;
    size_t high = request_configuration_count();
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (configurations[middle].type == type) {
            return &configurations[middle];
        }
        if (configurations[middle].type < type) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return NULL;
}

/* SPDX-License-Identifier: Apache-2.0
 *
 * admin_apis.h -- the APIs that the admin client calls.
 *
 * A row names a version that Apache Kafka and the release before also serve, and a flexible one
 * if the API has any.  After admin_negotiate(), a client goes below it for older brokers.
 */
#ifndef CLI_CLIENT_ADMIN_APIS_H
#define CLI_CLIENT_ADMIN_APIS_H

#include "wire/request_types.h"

/* X(prefix of the codec, type, version).  Later versions of CreateTopics and DeleteTopics are
 * refused when a mutation quota is used up; these are delayed. */
/* clang-format off */
#define ADMIN_APIS(X) \
    X(alter_backups, ALTER_BACKUPS_TYPE, 0) \
    X(alter_client_quotas, ALTER_CLIENT_QUOTAS_TYPE, 1) \
    X(alter_partition_reassignments, ALTER_PARTITION_REASSIGNMENTS_TYPE, 0) \
    X(alter_share_group_offsets, ALTER_SHARE_GROUP_OFFSETS_TYPE, 0) \
    X(alter_user_scram_credentials, ALTER_USER_SCRAM_CREDENTIALS_TYPE, 0) \
    X(api_versions, API_VERSIONS_TYPE, 3) \
    X(consumer_group_describe, CONSUMER_GROUP_DESCRIBE_TYPE, 1) \
    X(create_acls, CREATE_ACLS_TYPE, 3) \
    X(create_partitions, CREATE_PARTITIONS_TYPE, 3) \
    X(create_topics, CREATE_TOPICS_TYPE, 5) \
    X(delete_acls, DELETE_ACLS_TYPE, 3) \
    X(delete_groups, DELETE_GROUPS_TYPE, 2) \
    X(delete_records, DELETE_RECORDS_TYPE, 2) \
    X(delete_share_group_offsets, DELETE_SHARE_GROUP_OFFSETS_TYPE, 0) \
    X(delete_topics, DELETE_TOPICS_TYPE, 4) \
    X(describe_acls, DESCRIBE_ACLS_TYPE, 3) \
    X(describe_backups, DESCRIBE_BACKUPS_TYPE, 0) \
    X(describe_client_quotas, DESCRIBE_CLIENT_QUOTAS_TYPE, 1) \
    X(describe_configs, DESCRIBE_CONFIGS_TYPE, 4) \
    X(describe_groups, DESCRIBE_GROUPS_TYPE, 5) \
    X(describe_log_dirs, DESCRIBE_LOG_DIRS_TYPE, 4) \
    X(describe_producers, DESCRIBE_PRODUCERS_TYPE, 0) \
    X(describe_share_group_offsets, DESCRIBE_SHARE_GROUP_OFFSETS_TYPE, 1) \
    X(describe_transactions, DESCRIBE_TRANSACTIONS_TYPE, 0) \
    X(describe_user_scram_credentials, DESCRIBE_USER_SCRAM_CREDENTIALS_TYPE, 0) \
    X(elect_leaders, ELECT_LEADERS_TYPE, 2) \
    X(fetch, FETCH_TYPE, 12) \
    X(find_coordinator, FIND_COORDINATOR_TYPE, 3) \
    X(incremental_alter_configs, INCREMENTAL_ALTER_CONFIGS_TYPE, 1) \
    X(init_producer_id, INIT_PRODUCER_ID_TYPE, 4) \
    X(list_config_resources, LIST_CONFIG_RESOURCES_TYPE, 1) \
    X(list_groups, LIST_GROUPS_TYPE, 4) \
    X(list_offsets, LIST_OFFSETS_TYPE, 6) \
    X(list_partition_reassignments, LIST_PARTITION_REASSIGNMENTS_TYPE, 0) \
    X(list_transactions, LIST_TRANSACTIONS_TYPE, 0) \
    X(metadata, METADATA_TYPE, 9) \
    X(mirror_append, MIRROR_APPEND_TYPE, 0) \
    X(offset_commit, OFFSET_COMMIT_TYPE, 8) \
    X(offset_delete, OFFSET_DELETE_TYPE, 0) \
    X(offset_fetch, OFFSET_FETCH_TYPE, 7) \
    X(produce, PRODUCE_TYPE, 9) \
    X(balance_cluster, BALANCE_CLUSTER_TYPE, 0) \
    X(claim_archive, CLAIM_ARCHIVE_TYPE, 0) \
    X(drain_broker, DRAIN_BROKER_TYPE, 0) \
    X(recommission_broker, RECOMMISSION_BROKER_TYPE, 0) \
    X(restore_metadata, RESTORE_METADATA_TYPE, 0) \
    X(restore_schemas, RESTORE_SCHEMAS_TYPE, 0) \
    X(share_acknowledge, SHARE_ACKNOWLEDGE_TYPE, 2) \
    X(share_fetch, SHARE_FETCH_TYPE, 2) \
    X(share_group_describe, SHARE_GROUP_DESCRIBE_TYPE, 1) \
    X(share_group_heartbeat, SHARE_GROUP_HEARTBEAT_TYPE, 1) \
    X(streams_group_describe, STREAMS_GROUP_DESCRIBE_TYPE, 1) \
    X(unregister_broker, UNREGISTER_BROKER_TYPE, 0) \
    X(update_features, UPDATE_FEATURES_TYPE, 1) \
    X(write_txn_markers, WRITE_TXN_MARKERS_TYPE, 1)
/* clang-format on */

#define ADMIN_API_CONSTANTS(api, type, version)                                                    \
    admin_type_of_##api = (type), admin_version_of_##api = (version),
enum { ADMIN_APIS(ADMIN_API_CONSTANTS) };
#define ADMIN_API_ROW(api, type, version) admin_row_of_##api,
enum { ADMIN_APIS(ADMIN_API_ROW) ADMIN_API_COUNT };

#endif

/* SPDX-License-Identifier: Apache-2.0
 *
 * command_table.h -- all commands of the tool.  Each row stands in the file that runs the command.
 */
#ifndef CLI_COMMAND_COMMAND_TABLE_H
#define CLI_COMMAND_COMMAND_TABLE_H

#include "cli/tool/tool.h"

/* In the order of the help; ends with NULL. */
extern const struct tool_command *const command_table[];

extern const struct tool_command command_topic_create;
extern const struct tool_command command_topic_list;
extern const struct tool_command command_topic_describe;
extern const struct tool_command command_topic_configure;
extern const struct tool_command command_topic_add_partitions;
extern const struct tool_command command_topic_trim;
extern const struct tool_command command_topic_delete;
extern const struct tool_command command_topic_reassign;
extern const struct tool_command command_topic_elect;
extern const struct tool_command command_produce;
extern const struct tool_command command_consume;
extern const struct tool_command command_group_list;
extern const struct tool_command command_group_describe;
extern const struct tool_command command_group_reset_offsets;
extern const struct tool_command command_group_delete_offsets;
extern const struct tool_command command_group_delete;
extern const struct tool_command command_queue_list;
extern const struct tool_command command_queue_describe;
extern const struct tool_command command_queue_configure;
extern const struct tool_command command_queue_reset;
extern const struct tool_command command_queue_redrive;
extern const struct tool_command command_queue_peek;
extern const struct tool_command command_queue_delete;
extern const struct tool_command command_transaction_list;
extern const struct tool_command command_transaction_describe;
extern const struct tool_command command_transaction_abort;
extern const struct tool_command command_schema_list;
extern const struct tool_command command_schema_get;
extern const struct tool_command command_schema_register;
extern const struct tool_command command_schema_check;
extern const struct tool_command command_schema_configure;
extern const struct tool_command command_schema_delete;
extern const struct tool_command command_schema_import;
extern const struct tool_command command_mirror_run;
extern const struct tool_command command_mirror_status;
extern const struct tool_command command_mirror_verify;
extern const struct tool_command command_mirror_promote;
extern const struct tool_command command_cluster_status;
extern const struct tool_command command_cluster_health;
extern const struct tool_command command_cluster_apis;
extern const struct tool_command command_cluster_config;
extern const struct tool_command command_cluster_configure;
extern const struct tool_command command_cluster_add;
extern const struct tool_command command_cluster_decommission;
extern const struct tool_command command_cluster_balance;
extern const struct tool_command command_cluster_drain;
extern const struct tool_command command_cluster_undrain;
extern const struct tool_command command_cluster_may_stop;
extern const struct tool_command command_cluster_recover;
extern const struct tool_command command_cluster_bundle;
extern const struct tool_command command_cluster_upgrade;
extern const struct tool_command command_backup_create;
extern const struct tool_command command_backup_list;
extern const struct tool_command command_backup_verify;
extern const struct tool_command command_backup_delete;
extern const struct tool_command command_backup_restore;
extern const struct tool_command command_archive_claim;
extern const struct tool_command command_archive_verify;
extern const struct tool_command command_raft_status;
extern const struct tool_command command_salvage;
extern const struct tool_command command_top;
extern const struct tool_command command_bench;
extern const struct tool_command command_fault_add;
extern const struct tool_command command_fault_list;
extern const struct tool_command command_fault_wait;
extern const struct tool_command command_fault_clear;
extern const struct tool_command command_fault_move_leader;
extern const struct tool_command command_fault_expire_member;
extern const struct tool_command command_fault_abort_transaction;
extern const struct tool_command command_fault_clean;
extern const struct tool_command command_fault_advance_clock;
extern const struct tool_command command_user_create;
extern const struct tool_command command_user_password;
extern const struct tool_command command_user_list;
extern const struct tool_command command_user_delete;
extern const struct tool_command command_acl_add;
extern const struct tool_command command_acl_list;
extern const struct tool_command command_acl_remove;
extern const struct tool_command command_acl_check;
extern const struct tool_command command_quota_set;
extern const struct tool_command command_quota_list;
extern const struct tool_command command_quota_remove;
extern const struct tool_command command_cert;
extern const struct tool_command command_cert_listener;
extern const struct tool_command command_cert_client;
extern const struct tool_command command_profile_set;
extern const struct tool_command command_profile_use;
extern const struct tool_command command_profile_list;
extern const struct tool_command command_profile_delete;
extern const struct tool_command command_completion;
extern const struct tool_command command_manual;

#endif

# Raft groups between brokers: their start and stop, frames, leaders and members.
broker_sources += files(
  'api_announce_leaders.c',
  'api_complete_reassignment.c',
  'api_pass_lead.c',
  'api_raft_frame.c',
  'api_readmit_replica.c',
  'api_recover_groups.c',
  'api_start_partition_raft_group.c',
  'api_stop_partition_raft_group.c',
  'api_withdraw_replica.c',
)

# The coordinator runtime and its state machines.
broker_sources += files(
  'coordinator.c',
  'coordinator_item.c',
  'group_coordinator.c',
  'group_host.c',
  'metadata_proof.c',
  'pattern_job.c',
  'registry_coordinator.c',
  'share_coordinator.c',
  'share_host.c',
  'share_offset_calls.c',
  'state_machine_table.c',
  'txn_coordinator.c',
  'txn_markers.c',
  'txn_message.c',
)

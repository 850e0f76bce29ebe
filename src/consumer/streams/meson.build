# Streams groups (KIP-1071).
consumer_sources += files(
  'streams_configure.c',
  'streams_describe.c',
  'streams_group.c',
  'streams_heartbeat.c',
  'streams_job.c',
  'streams_kind.c',
  'streams_records.c',
  'streams_response.c',
  'streams_restore.c',
  'streams_tasks.c',
  'streams_topology.c',
)

admin_sources += files(
  'broker_call.c',
  'registry_client.c',
  'shard_query.c',
  'shard_report.c',
)

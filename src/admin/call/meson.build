admin_sources += files(
  'broker_call.c',
  'shard_query.c',
  'shard_report.c',
)

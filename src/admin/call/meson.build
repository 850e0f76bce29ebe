admin_sources += files(
  'broker_call.c',
  'registry_client.c',
  'schema_cache.c',
  'schema_source.c',
  'shard_query.c',
  'shard_report.c',
)

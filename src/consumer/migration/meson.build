# Changes between the classic and the consumer protocol.
consumer_sources += files(
  'migration.c',
  'migration_bytes.c',
  'migration_requests.c',
)

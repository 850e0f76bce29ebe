cli_restore_sources = files(
  'restore_batches.c',
  'restore_configs.c',
  'restore_fill.c',
  'restore_groups.c',
  'restore_metadata.c',
  'restore_records.c',
  'restore_replay.c',
  'restore_retention.c',
  'restore_schemas.c',
  'restore_topics.c',
)

cli_restore_sources = files(
  'restore_fill.c',
  'restore_groups.c',
  'restore_metadata.c',
  'restore_records.c',
  'restore_replay.c',
  'restore_schemas.c',
  'restore_topics.c',
)

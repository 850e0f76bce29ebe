# Back-ups and restores.
broker_sources += files(
  'api_backups.c',
  'api_restore_metadata.c',
  'api_tell_backup.c',
)

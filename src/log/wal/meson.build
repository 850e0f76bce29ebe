# The write-ahead stream.
log_sources += files(
  'wal.c',
  'wal_deferred.c',
  'wal_files.c',
  'wal_format.c',
  'wal_linger.c',
  'wal_record.c',
  'wal_replay.c',
  'wal_reserve.c',
  'wal_salvage.c',
)

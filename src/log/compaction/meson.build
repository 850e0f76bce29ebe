# Compaction of closed segments.
log_sources += files(
  'compact_aborted.c',
  'compact_pass.c',
  'compact_points.c',
  'compact_prefix.c',
  'compaction.c',
  'key_table.c',
)

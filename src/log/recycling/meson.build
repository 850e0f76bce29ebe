# Recycled segments.
log_sources += files(
  'overwrite.c',
  'recycled_file.c',
  'spares.c',
)

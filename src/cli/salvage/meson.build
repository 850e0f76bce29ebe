cli_salvage_sources = files(
  'salvage_archive.c',
  'salvage_files.c',
  'salvage_replica.c',
  'salvage_segments.c',
)

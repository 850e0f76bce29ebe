# Compacted topics, as a feature of partitions.
broker_sources += files(
  'partition_compaction.c',
  'tombstone_floor.c',
  'tombstone_rounds.c',
)

# Mirror topics, as a feature of partitions.
broker_sources += files(
  'partition_mirror.c',
)

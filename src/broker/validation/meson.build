# Schema validation, as a feature of partitions.
broker_sources += files(
  'partition_schemas.c',
  'subject_cache.c',
)

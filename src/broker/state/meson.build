# What the folders of the broker share.
broker_sources += files(
  'broker_end.c',
  'broker_shard.c',
  'data_age.c',
  'effective_config.c',
  'lasting_delay.c',
  'replication_factor.c',
  'shard_service.c',
)

# What the folders of the broker share.
broker_sources += files(
  'archive_store.c',
  'broker_end.c',
  'broker_shard.c',
  'data_age.c',
  'data_directory.c',
  'effective_config.c',
  'generations.c',
  'ballast.c',
  'jwks_keeper.c',
  'last_start.c',
  'lasting_delay.c',
  'own_generations.c',
  'replication_factor.c',
  'sasl_facts.c',
  'shard_service.c',
)

# What a data directory stores about itself and about the directories of other brokers.
broker_sources += files(
  'data_directory.c',
  'generation_store.c',
  'generations.c',
  'last_start.c',
  'own_generations.c',
)

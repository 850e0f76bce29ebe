# What a broker asks of the controller leader or of the registry's leader, wherever that runs.
broker_sources += files(
  'producer_ids.c',
  'registry_call.c',
  'topic_creation.c',
)

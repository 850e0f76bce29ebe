# The schema registry.
broker_sources += files(
  'api_call_registry.c',
  'api_restore_schemas.c',
)

admin_sources += files(
  'map_places.c',
  'rest_api.c',
  'rest_call.c',
  'rest_changes.c',
  'rest_indexes.c',
  'rest_input.c',
  'rest_reads.c',
  'rest_register.c',
  'rest_rights.c',
)

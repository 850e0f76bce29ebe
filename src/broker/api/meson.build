# api.h declares the handlers, and api.c holds the request table.
broker_api = custom_target('broker_api',
  input: wire_schemas,
  output: ['api.h', 'api.c'],
  command: [wire_generator, '--api', '@INPUT@', '--output', '@OUTDIR@'],
  depend_files: wire_generator_sources)

# The dispatch, and the helpers of several subjects.  Each subfolder has a file for each request.
broker_sources += files(
  'fault_dispatch.c',
  'leader_endpoints.c',
  'request_dispatch.c',
  'request_table.c',
)
foreach part : ['records', 'topic', 'group', 'share', 'txn', 'security', 'cluster', 'raft', 'backup', 'registry']
  subdir(part)
endforeach

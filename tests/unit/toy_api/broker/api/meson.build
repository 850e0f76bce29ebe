toy_handler = files('api_count_partitions.c')
toy_api = custom_target('toy_api',
  input: [wire_schemas, toy_schema],
  output: ['api.h', 'api.c'],
  command: [wire_generator, '--api', '@INPUT@', '--output', '@OUTDIR@'],
  depend_files: wire_generator_sources)

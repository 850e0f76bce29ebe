toy_schema = files('count_partitions.schema')
toy_codec = custom_target('toy_codec',
  input: toy_schema,
  output: ['count_partitions.h', 'count_partitions.c'],
  command: [wire_generator, '@INPUT@', '--output', '@OUTDIR@'],
  depend_files: wire_generator_sources)

schema_sources = files(
  'avro_decode.c', 'avro_encode.c', 'avro_logical.c', 'avro_parse.c', 'avro_print.c', 'avro_resolve.c',
  'json_exact.c',
  'json_schema.c',
  'json_schema_compare.c',
  'json_schema_validate.c',
  'json_text.c',
  'schema.c',
)
schema_library = static_library('schema', schema_sources,
  include_directories: source_include,
  dependencies: [base_dependency, pattern_dependency, dependency('jansson')])
schema_dependency = declare_dependency(link_with: schema_library, include_directories: source_include,
  dependencies: [base_dependency, pattern_dependency, dependency('jansson')])

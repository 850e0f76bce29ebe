wire_test_include = include_directories('../..')

wire_samples_source = custom_target('wire_samples',
  input: wire_schemas,
  output: 'samples.c',
  command: [wire_generator, '--samples', '@INPUT@', '--output', '@OUTPUT@'],
  depend_files: [wire_generator_sources, files('../../../tools/wire_generator/emit_samples.py')])
# The generated file has 25,000 lines.  Optimized, it is by far the slowest file of a build.
wire_samples_library = static_library('wire_samples', wire_samples_source,
  'batches.c', 'sample_values.c',
  override_options: ['optimization=0'],
  c_args: '-U_FORTIFY_SOURCE',
  include_directories: wire_test_include,
  dependencies: [base_dependency, wire_dependency, wire_compression_dependencies])
wire_samples_dependency = declare_dependency(link_with: wire_samples_library,
  include_directories: wire_test_include,
  dependencies: [base_dependency, wire_dependency])

foreach name : ['batch', 'batch_filter', 'compression', 'field', 'messages', 'response_shape']
  test('wire_' + name,
    executable('test_wire_' + name, 'test_' + name + '.c',
      dependencies: [wire_samples_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

test('wire_schema_compare', python,
  args: [meson.project_source_root() / 'tools/schema_compare.py',
         meson.project_source_root() / 'src/wire/schemas',
         meson.project_source_root() / get_option('kafka_schemas')],
  suite: 'unit')

wire_golden_files = files(
  'golden/api_versions_request.v0.hex',
  'golden/api_versions_request.v3.hex',
  'golden/api_versions_response.v0.hex',
  'golden/api_versions_response.v3.hex',
  'golden/fetch_request.v12.hex',
  'golden/fetch_request.v4.hex',
  'golden/fetch_response.v12.hex',
  'golden/fetch_response.v4.hex',
  'golden/metadata_request.v1.all_topics.hex',
  'golden/metadata_request.v1.hex',
  'golden/metadata_response.v1.hex',
  'golden/produce_request.v3.hex',
  'golden/produce_request.v9.hex',
  'golden/produce_response.v3.hex',
  'golden/produce_response.v9.hex',
  'golden/request_header.v1.hex',
  'golden/request_header.v2.hex',
  'golden/response_header.v0.hex',
  'golden/response_header.v1.hex',
)
test('wire_golden',
  executable('test_wire_golden', 'test_golden.c',
    dependencies: [wire_samples_dependency, cmocka_dependency]),
  args: wire_golden_files, suite: 'unit')

# Recorded by tools/capture_requests.
wire_client_requests = files(
  'golden/clients/api_versions_request.v0.kafka-python.hex',
  'golden/clients/api_versions_request.v3.confluent-kafka.hex',
  'golden/clients/api_versions_request.v3.kcat.hex',
  'golden/clients/create_partitions_request.v0.confluent-kafka.hex',
  'golden/clients/create_partitions_request.v1.kafka-python.hex',
  'golden/clients/create_topics_request.v3.kafka-python.hex',
  'golden/clients/create_topics_request.v4.confluent-kafka.hex',
  'golden/clients/delete_topics_request.v1.confluent-kafka.hex',
  'golden/clients/delete_topics_request.v3.kafka-python.hex',
  'golden/clients/describe_configs_request.v1.confluent-kafka.hex',
  'golden/clients/describe_configs_request.v2.kafka-python.hex',
  'golden/clients/fetch_request.v11.confluent-kafka.hex',
  'golden/clients/fetch_request.v11.kcat.hex',
  'golden/clients/fetch_request.v4.kafka-python.hex',
  'golden/clients/find_coordinator_request.v2.confluent-kafka.hex',
  'golden/clients/init_producer_id_request.v4.confluent-kafka.hex',
  'golden/clients/init_producer_id_request.v4.kcat.hex',
  'golden/clients/list_offsets_request.v1.kafka-python.hex',
  'golden/clients/list_offsets_request.v2.confluent-kafka.hex',
  'golden/clients/list_offsets_request.v2.kcat.hex',
  'golden/clients/metadata_request.v0.kafka-python.hex',
  'golden/clients/metadata_request.v1.kafka-python.hex',
  'golden/clients/metadata_request.v4.confluent-kafka.hex',
  'golden/clients/metadata_request.v4.kcat.hex',
  'golden/clients/metadata_request.v5.kafka-python.hex',
  'golden/clients/produce_request.v7.confluent-kafka.hex',
  'golden/clients/produce_request.v7.kafka-python.hex',
  'golden/clients/produce_request.v7.kcat.hex',
)
test('wire_client_requests',
  executable('test_wire_client_requests', 'test_client_requests.c',
    dependencies: [wire_samples_dependency, cmocka_dependency]),
  args: wire_client_requests, suite: 'unit')

# A fuzz target is one C file with LLVMFuzzerTestOneInput: MODULE/fuzz_NAME.c.  In every build it is the test
# fuzz_MODULE_NAME, in which replay_MODULE_NAME replays its first inputs and damaged forms of them.  With -Dfuzz=true
# it is also the libFuzzer program fuzz_NAME, which makes up its own inputs.  tools/run_fuzz finds it by the test.
fuzz_include = include_directories('..')

wire_make_corpus = executable('make_wire_corpus', 'wire/make_corpus.c',
  include_directories: fuzz_include, dependencies: wire_samples_dependency)
wire_corpus = custom_target('wire_corpus', output: 'corpus', build_by_default: true,
  command: [wire_make_corpus, '@OUTPUT@'])

# Module, name, dependencies, and what differs from the rule:
#   sources  further sources; the linker takes their definitions and leaves the archives' own
#   corpus   the folder of the first inputs, in place of MODULE/corpus
#   prefix   the beginning of their names, in place of NAME
fuzz_targets = [
  ['admin', 'console', admin_dependency, {}],
  ['admin', 'fault_rule', admin_dependency, {}],
  ['admin', 'registry_request', admin_dependency, {}],
  ['archive', 'list', archive_dependency, {}],
  ['archive', 'manifest', archive_dependency, {}],
  ['auth', 'claims', auth_dependency, {}],
  ['auth', 'jwks', auth_dependency, {}],
  ['auth', 'jwt', auth_dependency, {}],
  ['auth', 'principal_rules', auth_dependency, {}],
  ['auth', 'sasl', auth_dependency, {}],
  ['auth', 'tokens', auth_dependency, {}],
  ['broker', 'connection', broker_dependency, {'sources': ['broker/fake_broker.c', 'broker/fake_io.c']}],
  ['broker', 'profile', broker_dependency, {}],
  ['cli', 'scram_client', [auth_dependency, wire_dependency], {'sources': '../../src/cli/client/scram_client.c'}],
  ['cli', 'tool_input',
   [auth_dependency, delay_dependency, dependency('jansson'), declare_dependency(compile_args: '-D_GNU_SOURCE')],
   {'sources': cli_tool_sources + suggestion_sources}],
  ['cluster', 'acls', cluster_dependency, {'sources': 'cluster/requests.c'}],
  ['cluster', 'credentials', cluster_dependency, {'sources': 'cluster/requests.c'}],
  ['cluster', 'quotas', cluster_dependency, {'sources': 'cluster/requests.c'}],
  ['cluster', 'records', cluster_dependency, {'prefix': 'cluster'}],
  ['consumer', 'assignment', consumer_dependency, {}],
  ['consumer', 'groups', consumer_dependency, {'sources': ['../unit/consumer/actor.c', '../unit/consumer/stage.c']}],
  ['consumer', 'streams', consumer_dependency,
   {'sources': ['../unit/consumer/stage.c', '../unit/consumer/stream_thread.c']}],
  ['daemon', 'config_file', [broker_dependency, dependency('yaml-0.1')],
   {'sources': ['../../src/daemon/config_file.c', suggestion_sources],
    'corpus': meson.project_source_root() / 'configs', 'prefix': ''}],
  ['daemon', 'kafka_environment', broker_dependency, {'sources': kafka_environment_sources}],
  ['archive', 'object', archive_dependency, {}],
  ['delay', 'due', delay_dependency, {}],
  ['io', 'store_keys', io_dependency, {}],
  ['io', 'store_xml', io_dependency, {}],
  ['log', 'recovery', log_fixture_dependency, {'prefix': 'log'}],
  ['log', 'wal', [log_dependency, wire_dependency, base_dependency], {}],
  ['producer', 'producers', producer_dependency, {}],
  ['registry', 'schemas_topic', registry_dependency, {'prefix': 'records'}],
  ['replica', 'frame', replica_dependency, {}],
  ['schema', 'avro', schema_dependency, {}],
  ['schema', 'json_schema', schema_dependency, {}],
  ['schema', 'protobuf', [protobuf_dependency, auth_dependency], {}],
  ['share', 'states', share_dependency, {}],
  ['txn', 'transactions', txn_dependency, {}],
  ['wire', 'batch', wire_samples_dependency, {'corpus': wire_corpus}],
  ['wire', 'header', wire_samples_dependency, {'corpus': wire_corpus}],
  ['wire', 'message', wire_samples_dependency, {'corpus': wire_corpus}],
]

fuzz_replay = static_library('fuzz_replay', 'replay.c', include_directories: fuzz_include, dependencies: base_dependency)
foreach target : fuzz_targets
  module = target[0]
  name = target[1]
  sources = [module / 'fuzz_' + name + '.c', target[3].get('sources', [])]
  replay = executable('replay_' + module + '_' + name, sources, link_whole: fuzz_replay,
    include_directories: fuzz_include, dependencies: target[2])
  test('fuzz_' + module + '_' + name, replay, suite: 'fuzz',
    args: [target[3].get('corpus', meson.current_source_dir() / module / 'corpus'), target[3].get('prefix', name)])
  if get_option('fuzz')
    executable('fuzz_' + name, objects: replay.extract_all_objects(recursive: false),
      link_args: '-fsanitize=fuzzer', dependencies: target[2])
  endif
endforeach

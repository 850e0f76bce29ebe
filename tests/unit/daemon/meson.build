test('daemon_config_sources',
  executable('test_daemon_config_sources', 'test_config_sources.c', suggestion_sources, kafka_environment_sources,
    files('../../../src/daemon/config_file.c', '../../../src/daemon/config_sources.c'),
    dependencies: [broker_dependency, dependency('yaml-0.1'), cmocka_dependency]),
  suite: 'unit')
test('daemon_kafka_environment',
  executable('test_daemon_kafka_environment', 'test_kafka_environment.c', kafka_environment_sources,
    dependencies: [broker_dependency, cmocka_dependency]),
  suite: 'unit')
test('daemon_log_sink',
  executable('test_daemon_log_sink', 'test_log_sink.c', files('../../../src/daemon/log_sink.c'),
    dependencies: [base_dependency, thread_dependency, cmocka_dependency]),
  suite: 'unit')

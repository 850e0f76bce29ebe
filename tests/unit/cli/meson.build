test('cli_replica_plan',
  executable('test_cli_replica_plan', 'test_replica_plan.c', files('../../../src/cli/command/replica_plan.c'),
    dependencies: [base_dependency, cmocka_dependency]),
  suite: 'unit')
test('cli_scram_client',
  executable('test_cli_scram_client', 'test_scram_client.c', files('../../../src/cli/client/scram_client.c'),
    dependencies: [auth_dependency, wire_dependency, cmocka_dependency]),
  suite: 'unit')
test('cli_tool_input',
  executable('test_cli_tool_input', 'test_tool_input.c', cli_tool_sources, suggestion_sources,
    c_args: ['-D_GNU_SOURCE'],
    dependencies: [auth_dependency, delay_dependency, dependency('jansson'), cmocka_dependency]),
  suite: 'unit')
test('cli_log_cursor',
  executable('test_cli_log_cursor', 'test_log_cursor.c',
    files('../../../src/cli/client/fetch.c', '../../../src/cli/client/leaders.c', '../../../src/cli/client/log_cursor.c',
      '../../../src/cli/client/partition_set.c', '../../../src/cli/client/partitions.c', '../../../src/cli/client/records.c',
      '../../../src/cli/tool/message.c'),
    c_args: ['-D_GNU_SOURCE'],
    dependencies: [auth_dependency, wire_dependency, dependency('jansson'), cmocka_dependency]),
  suite: 'unit')

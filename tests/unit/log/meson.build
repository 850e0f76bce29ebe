# All on the disk in memory of fake_io.c, which starts no thread.
log_fixture_dependencies = [log_dependency, wire_dependency, base_dependency]
log_fixture_dependency = declare_dependency(dependencies: log_fixture_dependencies,
  link_whole: static_library('log_fixture', 'fake_io.c', 'log_fixture.c', dependencies: log_fixture_dependencies))

foreach name : ['cache', 'checked', 'congestion', 'control_log', 'damage', 'disk_costs', 'faults', 'fetch_records',
  'model', 'opening', 'recovery', 'recycling', 'retention', 'scrub', 'settle', 'transactions', 'wal_linger']
  test('log_' + name,
    executable('test_log_' + name, 'test_' + name + '.c', dependencies: [log_fixture_dependency, cmocka_dependency]),
    suite: ['unit', 'one_thread'], timeout: 120)
endforeach
foreach name : ['stream', 'wal', 'wal_accidents']
  test('log_' + name,
    executable('test_log_' + name, 'test_' + name + '.c', 'wal_shard.c',
      dependencies: [log_fixture_dependency, cmocka_dependency]),
    suite: ['unit', 'one_thread'], timeout: 120)
endforeach
test('log_compaction',
  executable('test_log_compaction', 'test_compaction.c', 'keyed.c',
    dependencies: [log_fixture_dependency, cmocka_dependency]),
  suite: ['unit', 'one_thread'], timeout: 120)
# Its own wal_files_*() stand before the library's.
test('log_wal_reserve', executable('test_log_wal_reserve', 'test_wal_reserve.c', dependencies: [log_dependency, cmocka_dependency]),
  suite: ['unit', 'one_thread'])

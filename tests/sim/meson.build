sim_include = include_directories('.')
sim_last_words = files('last_words.c')

subdir('raft')
subdir('life')
subdir('world')
subdir('cluster_sim')

test_last_words = executable('test_last_words', 'test_last_words.c', sim_last_words,
  dependencies: [base_dependency, cmocka_dependency])
test('last_words', test_last_words, suite: 'unit')
test('last_words_of_harnesses', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-p', 'no:cacheprovider', meson.current_source_dir() / 'test_last_words.py'],
  env: {'RAFT_SIM': raft_sim.full_path(), 'BROKER_SIM': broker_sim.full_path()},
  depends: [raft_sim, broker_sim], suite: 'sim')
test('run_soak', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-p', 'no:cacheprovider', meson.current_source_dir() / 'test_run_soak.py'], suite: 'sim')

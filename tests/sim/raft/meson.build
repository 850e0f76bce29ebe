# The consensus core alone: a seeded cluster with an oracle that checks every step.  Scenarios play on it too.
raft_cluster_sources = files('cluster.c', 'cluster_print.c', 'oracle.c', 'promise.c', 'record.c')
raft_cluster_include = include_directories('.')

raft_sim = executable('raft_sim', 'raft_sim.c', 'course.c', 'operators.c', 'weather.c',
  raft_cluster_sources, sim_last_words, include_directories: sim_include,
  dependencies: [raft_dependency])
test('raft_sim', raft_sim, args: ['--seed', '1', '--seeds', '500'], suite: 'sim', timeout: 240)

# Seeds that failed once.  What was wrong with the core or with the harness stands in the history of this list.
foreach seed : ['522', '31605', '84298', '89002', '90492', '97689', '111221', '114611', '147733', '407483', '625506',
  '740898', '3004457', '3202541', '3280122', '3405671']
  test('raft_sim_seed_' + seed, raft_sim, args: ['--seed', seed], suite: 'sim')
endforeach

raft_failover = executable('raft_failover', 'raft_failover.c', 'crowd.c', raft_cluster_sources,
  include_directories: sim_include, dependencies: [raft_dependency])
test('raft_failover', raft_failover, suite: ['sim', 'many_seeds'], timeout: 240)

raft_recovery = executable('raft_recovery', 'raft_recovery.c', raft_cluster_sources,
  include_directories: sim_include, dependencies: [raft_dependency])
test('raft_recovery', raft_recovery, suite: 'sim')

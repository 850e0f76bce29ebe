# Whole brokers under load and faults, judged by rules; on the world of ../world.
cluster_sim_include = include_directories('..')

broker_sim = executable('broker_sim',
  'admin.c', 'atlas.c', 'broker_sim.c', 'check_compacted.c', 'check_configs.c', 'check_groups.c', 'check_places.c', 'check_raft.c', 'check_reads.c', 'check_replicas.c',
  'check_sends.c', 'check_state.c', 'check_topics.c', 'client.c', 'client_metadata.c', 'consumer.c', 'crew.c', 'crowd.c', 'curator.c', 'cluster_sim.c',
  'history.c', 'keeper.c', 'member.c', 'member_calls.c', 'missing_mount.c', 'mover.c', 'producer.c', 'replica_files.c', 'rest.c', 'signals.c', 'swarm.c', 'upgrader.c',
  'pipeline/actor.c', 'pipeline/auditor.c', 'pipeline/courier.c', 'pipeline/founder.c',
  'expiry.c', 'overload.c', 'pipeline/epochs.c', 'pipeline/scratch.c',
  'pipeline/ledger.c', 'pipeline/pipeline.c', 'pipeline/reading.c', 'pipeline/subscriber.c',
  'pipeline/subscriber_classic.c', 'pipeline/subscriber_consumer.c',
  'pipeline/transactor.c', 'pipeline/transactor_calls.c',
  'pipeline/job_book.c', 'pipeline/queue_churn.c', 'pipeline/queue_clerk.c', 'pipeline/queue_worker.c',
  'accident.c', 'crash_loop.c', 'hosts.c', 'segment_damage.c',
  'pipeline/topic_calls.c', 'pipeline/validator.c',
  'crossing.c', 'delayer.c', 'mirrorer.c', 'registrar.c', 'tiering.c',
  'backup/backups.c', 'backup/check_progress.c', 'backup/check_records.c', 'backup/clone.c', 'backup/disasters.c',
  'backup/image.c', 'backup/operator.c',
  'lasting/faults.c', 'lasting/fleet.c', 'lasting/inspection.c',
  sim_last_words,
  include_directories: cluster_sim_include,
  dependencies: [sim_world_dependency, admin_dependency])
# A higher priority starts a long test early.  The suite many_seeds runs only in .ci/full.
# The instrumented build takes a minute for each of these, so it leaves them to that suite.
long_if_instrumented = get_option('branch_coverage') ? ['sim', 'many_seeds'] : ['sim']
test('broker_sim', broker_sim, args: ['--seed', '1', '--seeds', '40'], suite: long_if_instrumented, timeout: 300,
  priority: 1)
test('broker_sim_more_seeds', broker_sim, args: ['--seed', '41', '--seeds', '60'], suite: ['sim', 'many_seeds'],
  timeout: 300)
test('broker_sim_pipeline', broker_sim, args: ['--seed', '40000000', '--seeds', '16'], suite: long_if_instrumented,
  timeout: 300, priority: 1)
test('broker_sim_producers', broker_sim, args: ['--with', 'overload,expiry', '--seed', '1', '--seeds', '8'],
  suite: 'sim', timeout: 300)
test('broker_sim_transactions', broker_sim, args: ['--with', 'reuse,idexpiry,epochs,txnchurn', '--seed', '1', '--seeds', '6'],
  suite: 'sim', timeout: 300)
test('broker_sim_features', broker_sim, args: ['--seed', '100000000', '--seeds', '16'], suite: 'sim', timeout: 300,
  priority: 1)
test('broker_sim_accidents', broker_sim, args: ['--with', 'accident', '--seed', '1000', '--seeds', '20'],
  suite: 'sim', timeout: 300)
test('broker_sim_missing_mounts', broker_sim, args: ['--with', 'unmounted', '--seed', '60000000', '--seeds', '12'],
  suite: 'sim', timeout: 300)
test('broker_sim_crash_loops', broker_sim, args: ['--with', 'crashloop', '--seed', '60000000', '--seeds', '10'],
  suite: long_if_instrumented, timeout: 300)
test('broker_sim_backups', broker_sim, args: ['--with', 'backup', '--seed', '100000000', '--seeds', '6'],
  suite: ['sim', 'many_seeds'], timeout: 300)
test('broker_sim_copies', broker_sim, args: ['--with', 'clone,coldcopy,exchange,archiveloss', '--seed', '1', '--seeds', '12'],
  suite: ['sim', 'many_seeds'], timeout: 300)
test('broker_sim_lasting', broker_sim, args: ['--with', 'lasting', '--seed', '0', '--seeds', '24'],
  suite: ['sim', 'many_seeds'], timeout: 300, priority: 1)
test('broker_sim_sweep', broker_sim, args: ['--with', 'sweep', '--seed', '0', '--seeds', '1000'],
  suite: ['sim', 'many_seeds'], timeout: 300, priority: 1)
test('broker_sim_recycling', broker_sim, args: ['--with', 'recycle', '--seed', '60000000', '--seeds', '20'],
  suite: long_if_instrumented, timeout: 300)
test('broker_sim_recycling_sweep', broker_sim, args: ['--with', 'sweep,recycle', '--seed', '0', '--seeds', '1000'],
  suite: ['sim', 'many_seeds'], timeout: 300)
test('broker_sim_kept_seeds', broker_sim, args: ['--seed-file', files('seeds.txt')], suite: ['sim', 'many_seeds'],
  timeout: 300, priority: 1)

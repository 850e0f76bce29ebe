# Partitions and the Kafka APIs.  The fakes stand before the broker's library, so the linker takes from the library only
# what they do not replace.
partition_base = [broker_dependency, raft_dependency, cmocka_dependency]

# Over a group in memory instead of the rooms replica and log.
partition_test_library = static_library('partition_test',
  'broker_fixture.c', 'exchange.c', 'fake_controller.c', 'fake_group.c', 'fake_peer_handlers.c', 'loop_turn.c',
  include_directories: source_include,
  dependencies: partition_base + [dependency('zlib')])
foreach name : ['access', 'appender', 'configs', 'compactor', 'delete_records', 'describe_log_dirs', 'describe_quorum', 'elect_leaders', 'fencing', 'fetch', 'list_offsets', 'listings', 'metadata', 'mirror', 'offset_for_leader_epoch', 'partition_transactions', 'produce', 'reassignments', 'registry_coordinator', 'scatter', 'share_fetch', 'topics', 'txn_markers']
  test('broker_' + name, executable('test_' + name, 'test_' + name + '.c', 
    link_whole: partition_test_library, dependencies: partition_base), suite: 'unit')
endforeach
test('broker_fetch_session', executable('test_fetch_session', 'test_fetch_session.c',
  link_whole: partition_test_library, dependencies: partition_base), suite: 'unit')
test('broker_start_partition_raft_group', executable('test_start_partition_raft_group', 'test_start_partition_raft_group.c',
  link_whole: partition_test_library, dependencies: partition_base), suite: 'unit')
test('broker_schema_validation', executable('test_schema_validation', 'test_schema_validation.c',
  link_args: '-Wl,--wrap=io_now_ns', link_whole: partition_test_library, dependencies: partition_base), suite: 'unit')

# The sources that expand the table of internal topics are compiled again, with one row more.
test('broker_toy_coordinator', executable('test_toy_coordinator', 'test_toy_coordinator.c', 'toy_coordinator/toy_machine.c',
  '../../../src/cluster/internal_topic.c', '../../../src/broker/route/coordinator_kind.c',
  '../../../src/broker/coordinator/state_machine_table.c',
  include_directories: include_directories('toy_coordinator'),
  link_whole: partition_test_library, dependencies: partition_base), suite: 'unit')

# Over the real ones, on disk.
test('broker_partition', executable('test_partition', 'test_partition.c', 'toy_feature.c', 'exchange.c', 'fake_controller.c',
  'fake_peer_handlers.c', 'loop_turn.c',
  dependencies: partition_base + [dependency('zlib'), log_dependency, replica_dependency]), suite: 'unit')

# Over a clock that the test sets.
test('broker_pattern_job', executable('test_pattern_job', 'test_pattern_job.c', '../../../src/broker/coordinator/pattern_job.c',
  dependencies: [base_dependency, wire_dependency, pattern_dependency, cmocka_dependency]), suite: 'unit')

# The infrastructure: pure parts, and a whole broker in the test's process.
foreach name : ['age_clock', 'broker', 'generations', 'listeners', 'lost_brokers', 'membership', 'noted_offsets', 'peer_guard', 'tables', 'tombstone_floor']
  test('broker_' + (name == 'broker' ? 'whole' : name),
    executable('test_broker_' + name, 'test_' + name + '.c',
      dependencies: [broker_dependency, cmocka_dependency]), suite: 'unit')
endforeach

# Over brokers that never answer.
test('broker_raft_group_flow', executable('test_raft_group_flow', 'test_raft_group_flow.c', 'loop_turn.c',
  '../../../src/broker/route/leader_table.c', '../../../src/broker/controller/raft_group_flow.c',
  include_directories: source_include,
  dependencies: [base_dependency, io_dependency, wire_dependency, raft_dependency, cluster_dependency,
                 consumer_dependency, producer_dependency, cmocka_dependency]), suite: 'unit')
test('broker_forward', executable('test_forward', 'test_forward.c', 'loop_turn.c',
  '../../../src/broker/controller/forward.c',
  include_directories: source_include,
  dependencies: [base_dependency, io_dependency, wire_dependency, raft_dependency, cluster_dependency,
                 consumer_dependency, producer_dependency, cmocka_dependency]), suite: 'unit')
test('broker_peer_dial', executable('test_peer_dial', 'test_peer_dial.c', 'loop_turn.c',
  '../../../src/broker/peer/peer_profile.c', '../../../src/broker/identity/generations.c', '../../../src/broker/peer/peer_origin.c',
  '../../../src/broker/identity/own_generations.c',
  '../../../src/broker/peer/peer_dial.c', '../../../src/broker/peer/peer_request_frame.c',
  '../../../src/broker/peer/peer_guard.c', '../../../src/broker/peer/cidr.c', '../../../src/broker/peer/given_up_judgement.c',
  include_directories: source_include,
  dependencies: [base_dependency, io_dependency, wire_dependency, raft_dependency, cluster_dependency,
                 consumer_dependency, producer_dependency, cmocka_dependency]), suite: 'unit')
test('broker_lasting_delay', executable('test_lasting_delay', 'test_lasting_delay.c', '../../../src/broker/state/lasting_delay.c',
  include_directories: source_include, dependencies: [cmocka_dependency]), suite: 'unit')
test('broker_peer_link', executable('test_peer_link', 'test_peer_link.c', 'loop_turn.c', '../../../src/broker/state/lasting_delay.c',
  '../../../src/broker/peer/peer_profile.c', '../../../src/broker/identity/generations.c', '../../../src/broker/peer/peer_origin.c',
  '../../../src/broker/identity/own_generations.c',
  '../../../src/broker/peer/peer_link.c', '../../../src/broker/peer/peer_dial.c', '../../../src/broker/peer/live_brokers.c',
  '../../../src/broker/peer/peer_request_frame.c', '../../../src/broker/peer/peer_guard.c', '../../../src/broker/peer/cidr.c',
  '../../../src/broker/peer/given_up_judgement.c', include_directories: source_include,
  dependencies: [base_dependency, io_dependency, wire_dependency, raft_dependency, cluster_dependency,
                 consumer_dependency, producer_dependency, cmocka_dependency]), suite: 'unit')

# Over a clock and quotas that the test sets.
test('broker_quota', executable('test_quota', 'test_quota.c', '../../../src/broker/quota/quota.c',
  '../../../src/broker/quota/quota_ledger.c', '../../../src/cluster/address.c',
  dependencies: [base_dependency, wire_dependency, thread_dependency, cmocka_dependency]), suite: 'unit')

test('broker_leader_balance', executable('test_leader_balance', 'test_leader_balance.c',
  '../../../src/broker/reconcile/leader_balance.c',
  dependencies: [base_dependency, wire_dependency, thread_dependency, cmocka_dependency]), suite: 'unit')

test('broker_metadata_proof', executable('test_metadata_proof', 'test_metadata_proof.c',
  '../../../src/broker/coordinator/metadata_proof.c',
  dependencies: [base_dependency, wire_dependency, cluster_dependency, cmocka_dependency]), suite: 'unit')

test('broker_producer_ids', executable('test_producer_ids', 'test_producer_ids.c',
  '../../../src/broker/remote/producer_ids.c',
  dependencies: [base_dependency, wire_dependency, cluster_dependency, cmocka_dependency]), suite: 'unit')

test('broker_share_coordinator', executable('test_share_coordinator', 'test_share_coordinator.c',
  '../../../src/broker/coordinator/share_coordinator.c',
  dependencies: [base_dependency, wire_dependency, cluster_dependency, share_dependency, cmocka_dependency]), suite: 'unit')

# Client connections on a loop that the test turns.
test('broker_connection', executable('test_broker_connection', 'test_connection.c', 'loop_turn.c',
  dependencies: [broker_dependency, cmocka_dependency]), suite: 'unit')

test('broker_data_directory', executable('test_data_directory', 'test_data_directory.c', '../io/directory.c',
  dependencies: [broker_dependency, cmocka_dependency]), suite: 'unit')

# Over a log, a Raft group and a store that the test plays.
test('broker_tier_leader', executable('test_tier_leader', 'test_tier_leader.c',
  dependencies: [broker_dependency, cmocka_dependency]), suite: 'unit')

# The broker, in folders of which each includes only those before it (docs/internals/ARCHITECTURE.md).
broker_sources = files(
  'broker.c',
  'first_start.c',
  'partition_feature_table.c',
  'shard_end.c',
  'shard_format.c',
  'shard_hooks.c',
  'shard_metadata.c',
  'shard_partitions.c',
  'shard_service_table.c',
  'shard_start.c',
  'start_check.c',
)
foreach folder : ['config', 'identity', 'state', 'login', 'disk', 'peer', 'quota', 'connection', 'fault', 'access', 'call', 'route', 'partition',
                  'compaction', 'tier', 'mirror', 'delay', 'validation', 'share', 'coordinator', 'report', 'controller', 'remote', 'balancer',
                  'ownership', 'backup', 'reconcile', 'fitness', 'api']
  subdir(folder)
endforeach

broker_library = static_library('broker', broker_sources, broker_api,
  include_directories: source_include,
  dependencies: [base_dependency, io_dependency, wire_dependency, log_dependency, replica_dependency, auth_dependency, cluster_dependency, delay_dependency, balance_dependency, archive_dependency, consumer_dependency, producer_dependency, txn_dependency, share_dependency, registry_dependency, backup_dependency])
broker_dependency = declare_dependency(link_with: broker_library, include_directories: source_include,
  sources: broker_api[0],
  dependencies: [base_dependency, io_dependency, wire_dependency, log_dependency, replica_dependency, auth_dependency, cluster_dependency, delay_dependency, balance_dependency, archive_dependency, consumer_dependency, producer_dependency, txn_dependency, share_dependency, registry_dependency, backup_dependency])

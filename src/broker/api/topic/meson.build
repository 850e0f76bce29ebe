# Topics, their partitions and replicas, and configs.
broker_sources += files(
  'api_alter_configs.c',
  'api_alter_partition_reassignments.c',
  'api_alter_replica_log_dirs.c',
  'api_create_partitions.c',
  'api_create_topics.c',
  'api_delete_topics.c',
  'api_describe_configs.c',
  'api_describe_log_dirs.c',
  'api_describe_topic_partitions.c',
  'api_elect_leaders.c',
  'api_list_config_resources.c',
  'api_list_partition_reassignments.c',
  'api_metadata.c',
  'delay_access.c',
  'partition_status.c',
  'topic_growth.c',
)

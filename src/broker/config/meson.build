# Config keys and Kafka's configs.
config_sources = files(
  'config_faults.c',
  'config_rules.c',
  'config_table.c',
  'config_value.c',
  'group_bounds.c',
  'kafka_config_table.c',
  'kafka_config_value.c',
  'listener_rules.c',
  'listener_table.c',
  'memory_budget.c',
)
broker_sources += config_sources

# Delay topics, as a feature of partitions.
broker_sources += files(
  'delay_forwarder.c',
  'delay_round.c',
  'partition_delay.c',
)

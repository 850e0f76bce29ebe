# Share groups at the leaders of partitions.
broker_sources += files(
  'dead_letters.c',
  'share_fetch.c',
  'share_gauges.c',
  'share_holds.c',
  'share_keys.c',
  'share_locks.c',
  'share_message.c',
  'share_offset_call.c',
  'share_orders.c',
  'share_partition.c',
  'share_store.c',
  'share_trim.c',
)

# Back-ups: the work of the controller leader, and that of the leaders of partitions.
broker_sources += files(
  'backup_job.c',
  'backup_keeper.c',
  'backup_message.c',
  'backup_pins.c',
  'backup_proof.c',
  'backup_round.c',
  'backup_scan.c',
  'partition_pin.c',
)

# What runs here follows the metadata.
broker_sources += files(
  'group_order.c',
  'leader_balance.c',
  'leader_transfer.c',
  'readmission.c',
  'reassignment.c',
  'reconciler.c',
  'repair.c',
)

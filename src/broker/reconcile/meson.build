# What runs here follows the metadata.
broker_sources += files(
  'fitness_watch.c',
  'group_order.c',
  'leader_balance.c',
  'leader_drain.c',
  'leader_transfer.c',
  'readmission.c',
  'reassignment.c',
  'reconciler.c',
  'repair.c',
  'vote_census.c',
  'vote_watch.c',
)

# Tiered storage, as a feature of partitions.
broker_sources += files(
  'orphan_check.c',
  'range_upload.c',
  'remote_cache.c',
  'remote_read.c',
  'tier_feature.c',
  'tier_followers.c',
  'tier_leader.c',
  'tier_probe.c',
  'tier_sweep.c',
  'tier_upload.c',
)

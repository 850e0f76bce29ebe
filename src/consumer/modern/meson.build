# Groups of the consumer protocol (KIP-848).
consumer_sources += files(
  'modern_describe.c',
  'modern_fencing.c',
  'modern_group.c',
  'modern_heartbeat.c',
  'modern_job.c',
  'modern_journal.c',
  'modern_kept.c',
  'modern_member.c',
  'modern_partitions.c',
  'modern_reconcile.c',
  'modern_records.c',
  'modern_restore.c',
  'modern_sessions.c',
  'modern_subscription.c',
  'modern_target.c',
)

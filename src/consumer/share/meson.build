# Share groups (KIP-932).
consumer_sources += files(
  'share_group.c',
  'share_heartbeat.c',
  'share_offsets.c',
  'share_records.c',
  'share_restore.c',
  'share_target.c',
  'share_topics.c',
)

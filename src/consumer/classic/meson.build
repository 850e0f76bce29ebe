# Groups of the classic protocol.
consumer_sources += files(
  'classic_join.c',
  'classic_kind.c',
  'classic_rebalance.c',
  'classic_sessions.c',
  'classic_static_member.c',
  'classic_sync.c',
)

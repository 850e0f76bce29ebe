# The one way to call another broker.
broker_sources += files(
  'call_pool.c',
  'peer_call.c',
  'peer_notify.c',
)

# Accepted connections and their requests.
connection_sources = files(
  'admission.c',
  'connection.c',
  'connection_response.c',
  'connection_deadline.c',
  'connection_memory.c',
  'connection_partial.c',
  'connection_read.c',
  'connection_session.c',
  'connection_unauthenticated.c',
  'connection_trim.c',
  'fair_queue.c',
  'login.c',
  'request.c',
)
broker_sources += connection_sources + files('listener.c', 'listener_address.c', 'nested_request.c', 'peer_shard.c')

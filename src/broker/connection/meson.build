# Accepted connections and their requests.
broker_sources += files(
  'admission.c',
  'connection.c',
  'connection_answer.c',
  'connection_deadline.c',
  'connection_memory.c',
  'connection_partial.c',
  'connection_read.c',
  'connection_session.c',
  'connection_stranger.c',
  'connection_trim.c',
  'fair_queue.c',
  'listener.c',
  'listener_address.c',
  'login.c',
  'nested_request.c',
  'request.c',
)

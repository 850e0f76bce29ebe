# Accepted connections and their requests.
broker_sources += files(
  'admission.c',
  'connection.c',
  'connection_answer.c',
  'connection_partial.c',
  'connection_read.c',
  'listener.c',
  'listener_address.c',
  'nested_request.c',
  'request.c',
)

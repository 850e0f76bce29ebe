# Links to the other brokers, and who they are.
broker_sources += files(
  'certificate_watch.c',
  'cidr.c',
  'cluster_time.c',
  'generation_keeper.c',
  'given_up_directories.c',
  'given_up_judgement.c',
  'live_brokers.c',
  'peer_dial.c',
  'peer_guard.c',
  'peer_link.c',
  'peer_mesh.c',
  'peer_origin.c',
  'peer_presence.c',
  'peer_profile.c',
  'peer_request_frame.c',
)

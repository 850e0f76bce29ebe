# Brokers, their links, versions and reports.
broker_sources += files(
  'api_api_versions.c',
  'api_await_metadata.c',
  'api_balance_cluster.c',
  'api_describe_cluster.c',
  'api_describe_quorum.c',
  'api_claim_archive.c',
  'api_drain_broker.c',
  'api_find_founders.c',
  'api_forward.c',
  'api_give_up_directories.c',
  'api_peer_hello.c',
  'api_peer_ping.c',
  'api_register_broker.c',
  'api_survey_broker.c',
  'api_unregister_broker.c',
  'api_update_features.c',
)

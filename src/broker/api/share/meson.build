# Share groups.
broker_sources += files(
  'api_alter_share_group_offsets.c',
  'api_delete_share_group_offsets.c',
  'api_describe_share_group_offsets.c',
  'api_share_acknowledge.c',
  'api_share_fetch.c',
  'api_share_group_describe.c',
  'api_share_group_heartbeat.c',
  'api_tell_shares.c',
  'share_request.c',
  'share_session.c',
)

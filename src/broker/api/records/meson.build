# Produce, Fetch and the other requests about the records of a partition.
broker_sources += files(
  'api_append_batch.c',
  'api_delete_records.c',
  'api_fetch.c',
  'api_list_offsets.c',
  'api_mirror_append.c',
  'api_offset_for_leader_epoch.c',
  'api_produce.c',
  'api_tell_compacted.c',
  'fetch_result.c',
  'fetch_session.c',
)

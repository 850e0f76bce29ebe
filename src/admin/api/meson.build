admin_sources += files(
  'changes.c',
  'fault_events.c',
  'fault_json.c',
  'faults.c',
  'page.c',
  'queue_page.c',
  'record_page.c',
  'record_query.c',
  'record_range.c',
  'topic_client.c',
)

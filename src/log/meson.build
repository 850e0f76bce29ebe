log_sources = files('cache.c', 'check.c', 'checked.c',
  'compact_aborted.c', 'compact_pass.c', 'compact_points.c', 'compact_prefix.c', 'compaction.c',
  'control_log.c', 'control_log_replay.c', 'create.c',
  'fetch.c', 'fetch_records.c',
  'fetch_shape.c', 'fetched.c', 'find_time.c', 'flush.c', 'history.c', 'index.c', 'key_table.c',
  'load.c', 'log.c', 'positions.c', 'read.c', 'recovery.c', 'retention.c',
  'save_index.c', 'scan.c', 'scrub.c', 'segment.c',
  'snapshot.c', 'stream.c', 'submit.c', 'tail.c', 'term_spans.c', 'verify.c',
  'wal.c', 'wal_deferred.c', 'wal_files.c', 'wal_format.c', 'wal_record.c', 'wal_replay.c',
  'wal_reserve.c', 'wal_salvage.c', 'window.c', 'works.c', 'write_age.c')
log_library = static_library('log', log_sources,
  include_directories: source_include,
  dependencies: [base_dependency, io_dependency, wire_dependency])
log_dependency = declare_dependency(link_with: log_library, include_directories: source_include,
  dependencies: [base_dependency, io_dependency, wire_dependency])

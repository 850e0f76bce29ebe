share_sources = files(
  'deferred.c',
  'hold.c',
  'outcome.c',
  'records.c',
  'table.c',
  'window.c',
  'window_codec.c',
  'window_deferral.c',
  'window_order.c',
  'window_parking.c',
)
share_library = static_library('share', share_sources,
  include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])
share_dependency = declare_dependency(link_with: share_library, include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])

share_sources = files(
  'records.c',
  'table.c',
  'window.c',
)
share_library = static_library('share', share_sources,
  include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])
share_dependency = declare_dependency(link_with: share_library, include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])

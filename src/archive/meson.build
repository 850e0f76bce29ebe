archive_sources = files('claim.c', 'key.c', 'list.c', 'manifest.c', 'object.c')
archive_library = static_library('archive', archive_sources,
  include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])
archive_dependency = declare_dependency(link_with: archive_library, include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])

archive_library = static_library('archive', files('key.c', 'list.c', 'manifest.c', 'object.c'),
  include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])
archive_dependency = declare_dependency(link_with: archive_library, include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])

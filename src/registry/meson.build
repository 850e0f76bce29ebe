registry_sources = files(
  'read.c',
  'record.c',
  'serve.c',
  'snapshot.c',
  'table.c',
  'write.c',
)
registry_libraries = [base_dependency, wire_dependency, dependency('jansson'), dependency('libcrypto')]
registry_library = static_library('registry', registry_sources,
  include_directories: source_include,
  dependencies: registry_libraries)
registry_dependency = declare_dependency(link_with: registry_library, include_directories: source_include,
  dependencies: registry_libraries)

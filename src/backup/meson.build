backup_library = static_library('backup',
  files('catalog.c', 'chain.c', 'directories.c', 'leftovers.c', 'plan.c', 'scope.c'),
  include_directories: source_include,
  dependencies: [base_dependency, wire_dependency, archive_dependency, cluster_dependency])
backup_dependency = declare_dependency(link_with: backup_library, include_directories: source_include,
  dependencies: [base_dependency, wire_dependency, archive_dependency, cluster_dependency])

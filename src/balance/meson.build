balance_sources = files('balance.c', 'layout.c', 'repair.c', 'spread.c')
balance_library = static_library('balance', balance_sources,
  include_directories: source_include,
  dependencies: [base_dependency])
balance_dependency = declare_dependency(link_with: balance_library, include_directories: source_include,
  dependencies: [base_dependency])

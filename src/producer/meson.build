producer_sources = files(
  'aborts.c',
  'producer.c',
  'refusals.c',
  'snapshot.c',
  'transactions.c',
)
producer_library = static_library('producer', producer_sources,
  include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])
producer_dependency = declare_dependency(link_with: producer_library, include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])

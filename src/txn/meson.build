txn_sources = files(
  'deadlines.c',
  'decide.c',
  'hold.c',
  'partitions.c',
  'records.c',
  'responses.c',
  'snapshot.c',
  'table.c',
)
txn_library = static_library('txn', txn_sources,
  include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])
txn_dependency = declare_dependency(link_with: txn_library, include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])

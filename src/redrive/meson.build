redrive_sources = files(
  'calls.c',
  'letters.c',
  'parked.c',
  'place.c',
  'reader.c',
  'redrive.c',
  'sender.c',
)
redrive_library = static_library('redrive', redrive_sources,
  include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])
redrive_dependency = declare_dependency(link_with: redrive_library, include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])

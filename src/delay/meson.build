delay_library = static_library('delay', files('due.c', 'progress.c', 'schedule.c'),
  include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])
delay_dependency = declare_dependency(link_with: delay_library, include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])

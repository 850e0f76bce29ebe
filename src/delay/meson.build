delay_sources = files('due.c', 'headers.c', 'obstacle.c', 'progress.c', 'schedule.c', 'time_text.c')
delay_library = static_library('delay', delay_sources,
  include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])
delay_dependency = declare_dependency(link_with: delay_library, include_directories: source_include,
  dependencies: [base_dependency, wire_dependency])

consumer_sources = files(
  'cleanup.c',
  'commit.c',
  'delete.c',
  'describe.c',
  'doubt.c',
  'journal.c',
  'kept.c',
  'kind.c',
  'member.c',
  'offsets.c',
  'pending.c',
  'progress.c',
  'protocols.c',
  'records.c',
  'snapshot.c',
  'subscription.c',
  'sweep.c',
  'table.c',
  'text.c',
)
foreach part : ['classic', 'modern', 'share', 'streams', 'kinds']
  subdir(part)
endforeach
subdir('assignor')
consumer_sources += assignor_sources
consumer_library = static_library('consumer', consumer_sources,
  include_directories: source_include,
  dependencies: [base_dependency, wire_dependency, pattern_dependency])
consumer_dependency = declare_dependency(link_with: consumer_library, include_directories: source_include,
  dependencies: [base_dependency, wire_dependency, pattern_dependency])

test('fuzz_cluster_records',
  executable('replay_cluster_records', 'fuzz_records.c', fuzz_replay,
    include_directories: fuzz_include, dependencies: cluster_dependency),
  args: [meson.current_source_dir() / 'corpus', 'cluster'], suite: 'fuzz')
if get_option('fuzz')
  executable('fuzz_records', 'fuzz_records.c', dependencies: fuzz_dependency)
endif

foreach name : ['acls', 'credentials', 'quotas']
  sources = ['fuzz_' + name + '.c', 'requests.c']
  test('fuzz_cluster_' + name,
    executable('replay_cluster_' + name, sources, fuzz_replay,
      include_directories: fuzz_include, dependencies: cluster_dependency),
    args: [meson.current_source_dir() / 'corpus', name], suite: 'fuzz')
  if get_option('fuzz')
    executable('fuzz_' + name, sources, dependencies: fuzz_dependency)
  endif
endforeach

foreach name : ['claims', 'jwks', 'jwt', 'principal_rules', 'sasl', 'tokens']
  test('fuzz_auth_' + name,
    executable('replay_auth_' + name, 'fuzz_' + name + '.c', fuzz_replay,
      include_directories: fuzz_include,
      dependencies: auth_dependency),
    args: [meson.current_source_dir() / 'corpus', name], suite: 'fuzz')
  if get_option('fuzz')
    executable('fuzz_' + name, 'fuzz_' + name + '.c', dependencies: fuzz_dependency)
  endif
endforeach

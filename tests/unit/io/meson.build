io_test_helpers = {
  'file': files('directory.c'),
  'file_pool': files('directory.c'),
  'file_systems': files('directory.c'),
  'flusher': files('directory.c'),
  'reclaim': files('directory.c'),
  'names': files('directory.c', 'echo.c'),
  'processors': files('directory.c'),
  'sandbox': files('directory.c'),
  'store': files('directory.c'),
  'stream': files('directory.c', 'echo.c'),
  'tls': files('certificates.c', 'directory.c', 'echo.c'),
}
foreach name : ['file', 'file_pool', 'file_systems', 'flusher', 'loop', 'names', 'processors', 'reclaim', 'sandbox', 'shard',
    'store', 'stream', 'threads', 'tls', 'turn_meter']
  test('io_' + name,
    executable('test_io_' + name, 'test_' + name + '.c', io_test_helpers.get(name, []),
      dependencies: [io_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

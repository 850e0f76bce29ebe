foreach name : ['arena', 'array', 'assert', 'big_endian', 'budget', 'buf', 'crc32c', 'map', 'memory_use', 'ordered_set', 'path', 'prng', 'trace', 'uuid']
  test('base_' + name,
    executable('test_base_' + name, 'test_' + name + '.c',
      dependencies: [base_dependency, cmocka_dependency, thread_dependency]),
    suite: 'unit')
endforeach
test('base_hash', executable('test_base_hash', 'test_hash.c',
  dependencies: [base_dependency, cmocka_dependency, dependency('openssl')]), suite: 'unit')
test('base_murmur2', executable('test_base_murmur2', 'test_murmur2.c',
  dependencies: [base_dependency, cmocka_dependency, dependency('rdkafka')]), suite: 'unit')

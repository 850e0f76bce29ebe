foreach name : ['hold', 'model', 'stored_locks', 'table', 'window']
  test('share_' + name,
    executable('test_share_' + name, 'test_' + name + '.c', dependencies: [share_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

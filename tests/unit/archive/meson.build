foreach name : ['claim', 'list', 'object']
  test('archive_' + name,
    executable('test_archive_' + name, 'test_' + name + '.c', dependencies: [archive_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

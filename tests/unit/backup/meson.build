foreach name : ['catalog', 'plan']
  test('backup_' + name,
    executable('test_backup_' + name, 'test_' + name + '.c', 'world.c',
      dependencies: [backup_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

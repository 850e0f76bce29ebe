foreach name : ['console', 'registry', 'view']
  test('admin_' + name,
    executable('test_admin_' + name, 'test_' + name + '.c', dependencies: [admin_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

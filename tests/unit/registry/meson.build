foreach name : ['model', 'table']
  test('registry_' + name,
    executable('test_registry_' + name, 'test_' + name + '.c', 'desk.c', dependencies: [registry_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

foreach name : ['http_login', 'jwt', 'passwords', 'principal_rules']
  test('auth_' + name,
    executable('test_auth_' + name, 'test_' + name + '.c', dependencies: [auth_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

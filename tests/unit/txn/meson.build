foreach name : ['model', 'table']
  test('txn_' + name,
    executable('test_txn_' + name, 'test_' + name + '.c', 'harness.c', dependencies: [txn_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

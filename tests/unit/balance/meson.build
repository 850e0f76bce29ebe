test('balance', executable('test_balance', 'test_balance.c', dependencies: [balance_dependency, cmocka_dependency]), suite: 'unit')

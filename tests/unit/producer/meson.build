foreach name : ['table', 'model', 'refusals', 'transactions']
  test('producer_' + name,
    executable('test_producer_' + name, 'test_' + name + '.c',
      dependencies: [producer_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

foreach name : ['due', 'headers', 'schedule']
  test('delay_' + name,
    executable('test_delay_' + name, 'test_' + name + '.c', dependencies: [delay_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

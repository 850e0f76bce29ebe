foreach name : ['avro', 'json_schema']
  test('schema_' + name,
    executable('test_schema_' + name, 'test_' + name + '.c', dependencies: [schema_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

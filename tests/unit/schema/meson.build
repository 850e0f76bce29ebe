foreach name : ['avro', 'json_schema']
  test('schema_' + name,
    executable('test_schema_' + name, 'test_' + name + '.c', dependencies: [schema_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach
test('schema_protobuf',
  executable('test_schema_protobuf', 'test_protobuf.c',
    dependencies: [protobuf_dependency, auth_dependency, cmocka_dependency]),
  suite: 'unit')

schema_probe = executable('schema_probe', 'schema_probe.c', dependencies: [protobuf_dependency])
test('odd_protobuf', python, args: ['-B', files('run_odd_protobuf.py'), schema_probe], suite: 'unit', timeout: 300)

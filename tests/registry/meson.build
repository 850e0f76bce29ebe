executable('schema_probe', 'schema_probe.c', dependencies: [protobuf_dependency])

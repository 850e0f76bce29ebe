executable('schema_probe', 'schema_probe.c', dependencies: [schema_dependency])

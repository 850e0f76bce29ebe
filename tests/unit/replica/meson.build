replica_nodes = static_library('replica_nodes', 'nodes.c',
  dependencies: [replica_dependency])

foreach name : ['frame', 'in_sync', 'life', 'parts', 'quiesce', 'replication', 'scrubber', 'snapshot']
  test('replica_' + name,
    executable('test_replica_' + name, 'test_' + name + '.c',
      link_with: replica_nodes,
      dependencies: [replica_dependency, cmocka_dependency]),
    suite: 'unit', timeout: 120)
endforeach

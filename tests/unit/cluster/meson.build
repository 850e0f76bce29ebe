foreach name : ['acl', 'address', 'apply', 'delay', 'open_files', 'directories', 'leave', 'model',
                'features', 'group_config', 'internal_topic', 'placer', 'plan', 'reassignment', 'security', 'topic_config', 'topic_rules']
  test('cluster_' + name,
    executable('test_cluster_' + name, 'test_' + name + '.c',
      dependencies: [cluster_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach

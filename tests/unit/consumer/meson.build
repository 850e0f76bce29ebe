foreach name : ['large_groups', 'membership', 'offsets', 'pending', 'static_members']
  test('consumer_' + name,
    executable('test_consumer_' + name, 'test_' + name + '.c', 'coordinator.c',
      dependencies: [consumer_dependency, cmocka_dependency]),
    suite: 'unit')
endforeach
test('consumer_assignors',
  executable('test_consumer_assignors', 'test_assignors.c', dependencies: [consumer_dependency, cmocka_dependency]),
  suite: 'unit', timeout: 120)
consumer_stage = static_library('consumer_stage', 'stage.c', 'actor.c', dependencies: consumer_dependency)
foreach name : ['migration', 'model', 'modern', 'share']
  test('consumer_' + name,
    executable('test_consumer_' + name, 'test_' + name + '.c', link_with: consumer_stage,
      dependencies: [consumer_dependency, cmocka_dependency]),
    suite: 'unit', timeout: 300)
endforeach
foreach name : ['sticky', 'streams', 'streams_model']
  test('consumer_' + name,
    executable('test_consumer_' + name, 'test_' + name + '.c', 'stream_thread.c', link_with: consumer_stage,
      dependencies: [consumer_dependency, cmocka_dependency]),
    suite: 'unit', timeout: 120)
endforeach

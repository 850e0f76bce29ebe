# Whole brokers in one thread.  These objects stand in for src/io and for the memory and assertions of
# src/base: the linker takes their definitions and leaves the archives' own.
sim_world_library = static_library('sim_world',
  'bucket.c', 'buf.c', 'disk.c', 'disk_control.c', 'events.c', 'fiber.c', 'file.c', 'host.c', 'inode.c',
  'jobs.c', 'listener.c', 'loop.c', 'mangler.c', 'memory.c', 'network.c', 'process.c', 'shard.c', 'stream.c',
  'tls.c', 'world.c', dependencies: broker_dependency)
sim_world_dependency = declare_dependency(link_whole: sim_world_library, dependencies: broker_dependency)
sim_world_include = include_directories('.')

world_smoke = executable('world_smoke', 'world_smoke.c', dependencies: sim_world_dependency)
test('world_smoke', world_smoke, args: ['--seed', '1', '--seeds', '3'], suite: 'sim', timeout: 120)

world_crash = executable('world_crash', 'world_crash.c', dependencies: sim_world_dependency)
test('world_crash', world_crash, suite: 'sim', timeout: 240)

world_disk = executable('world_disk', 'disk_test.c', dependencies: [sim_world_dependency, cmocka_dependency])
test('world_disk', world_disk, suite: 'sim', timeout: 60)

world_stream = executable('world_stream', 'stream_test.c', dependencies: [sim_world_dependency, cmocka_dependency])
test('world_stream', world_stream, suite: 'sim', timeout: 60)

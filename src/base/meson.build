base_sources = files('arena.c', 'assert.c', 'budget.c', 'buf.c', 'crc32c.c', 'escape.c', 'hash.c', 'map.c',
  'memory.c', 'memory_use.c', 'murmur2.c', 'ordered_set.c', 'prng.c', 'task.c', 'trace.c', 'units.c', 'uuid.c',
  'version.c')
base_library = static_library('base', base_sources,
  include_directories: source_include,
  dependencies: [])
base_dependency = declare_dependency(link_with: base_library, include_directories: source_include,
  dependencies: [])

# Adds one schema and one handler to the broker's library.  Their request table stands before the library's own.
subdir('wire')
subdir('broker/api')
test('toy_api', executable('test_toy_api', 'test_toy_api.c', toy_codec, toy_handler, toy_api,
  include_directories: include_directories('../broker'),
  link_whole: partition_test_library, dependencies: partition_base), suite: 'unit')

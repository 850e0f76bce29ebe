protobuf_loader_sources = files('loader.c')
protobuf_sources = files('build.cc', 'builtin.cc', 'compare.cc', 'format.cc', 'link.cc', 'options.cc',
  'print.cc', 'record.cc')
libprotobuf_dependency = dependency('protobuf', version: ['>=3.21', '<4'])
# The headers of libprotobuf must agree with the library, which has no debug checks.  The tool has no runtime for the
# two checks of UBSan that only C++ has.
protobuf_arguments = ['-DNDEBUG'] + meson.get_compiler('cpp').get_supported_arguments(
  '-fno-sanitize=vptr', '-fno-sanitize=function')
# The library does the work, so this code compiles quickly instead.
protobuf_options = ['cpp_std=c++17', 'debug=false', 'optimization=1']
protobuf_library = static_library('schema_protobuf', protobuf_sources,
  pic: true,
  gnu_symbol_visibility: 'inlineshidden',
  cpp_args: protobuf_arguments,
  override_options: protobuf_options,
  include_directories: source_include,
  dependencies: libprotobuf_dependency)
# For tests.  The programs load shared objects, which meson.build at the top links.
protobuf_dependency = declare_dependency(link_with: protobuf_library,
  dependencies: [schema_dependency, libprotobuf_dependency])

re2_dependency = dependency('re2')
pattern_sources = files('pattern.cc')
pattern_library = static_library('pattern', pattern_sources,
  include_directories: source_include,
  override_options: ['cpp_std=c++17'],
  dependencies: re2_dependency)
pattern_dependency = declare_dependency(link_with: pattern_library, include_directories: source_include,
  dependencies: re2_dependency)

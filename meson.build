# Flotilla: one static library per module (src/<module>), linked downwards only; see docs/internals/ARCHITECTURE.md.
project('flotilla', ['c', 'cpp'],
  version: '0.1.0',
  license: 'Apache-2.0',
  meson_version: '>=1.0.0',
  default_options: ['c_std=gnu17', 'warning_level=3', 'werror=true', 'buildtype=debugoptimized',
                    'b_pie=true', 'b_ndebug=false'])

compiler = meson.get_compiler('c')
add_project_arguments(compiler.get_supported_arguments([
  '-Wconversion', '-Wno-sign-conversion', '-Wshadow', '-Wswitch-enum', '-Wvla', '-Wmissing-prototypes',
  '-Wstrict-prototypes', '-Wformat=2', '-Wimplicit-fallthrough', '-Wundef', '-Wpointer-arith',
  '-Wcast-align', '-Wwrite-strings', '-Wno-pedantic',
]), language: 'c')
# C++ serves src/pattern and src/schema/protobuf alone, but its compiler links every program that uses them.
languages = ['c', 'cpp']
add_project_arguments(compiler.get_supported_arguments([
  '-fstack-protector-strong', '-fstack-clash-protection', '-fcf-protection=full',
  '-fno-delete-null-pointer-checks', '-fno-strict-overflow', '-fno-strict-aliasing', '-fno-common',
]), language: languages)
# With this option an older gcc zeroes live bytes of a struct whose padding follows an array of structs (gcc bug 115527).
if compiler.get_id() != 'gcc' or compiler.version().version_compare('>=14.2')
  add_project_arguments(compiler.get_supported_arguments('-ftrivial-auto-var-init=zero'), language: languages)
endif
if get_option('optimization') != '0' and get_option('b_sanitize') == 'none'
  add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=3', language: languages)
endif
add_project_link_arguments(compiler.get_supported_link_arguments([
  '-Wl,-z,relro', '-Wl,-z,now', '-Wl,-z,noexecstack',
]), language: languages)
program_link_arguments = compiler.get_supported_link_arguments('-Wl,-z,nodlopen')

# One build can serve sanitizers, coverage and fuzzing: tools/configure DIRECTORY instrumented.
if compiler.get_id() == 'clang' and get_option('b_sanitize').contains('address')
  # gcc defines this by itself.  The simulation needs it to poison freed memory and to announce its fibers.
  add_project_arguments('-D__SANITIZE_ADDRESS__', language: languages)
  # Zeros would hide the read of an uninitialized variable.  The pattern is no valid bool, pointer or length.
  add_project_arguments('-ftrivial-auto-var-init=pattern', language: languages)
endif
if get_option('b_sanitize').contains('undefined')
  # If the program went on after a report, gcc would warn of the null pointers on that path.
  add_project_arguments('-fno-sanitize-recover=undefined', language: languages)
endif
if get_option('branch_coverage')
  # A program writes its counters only if LLVM_PROFILE_FILE names a file.
  add_project_arguments('-fprofile-instr-generate=/dev/null', language: languages)
  add_project_arguments('-fcoverage-mapping', language: 'c')
  add_project_link_arguments('-fprofile-instr-generate', language: languages)
endif
if get_option('fuzz')
  if not get_option('b_sanitize').contains('address')
    error('-Dfuzz=true needs -Db_sanitize=address,undefined')
  endif
  add_project_arguments('-fsanitize=fuzzer-no-link', language: languages)
endif

# The broker is optimized as a whole, which saves processor time when many partitions are busy.  The objects also hold
# ordinary code, so that the tests link quickly.
whole_program_arguments = []
if (get_option('whole_program') and compiler.get_id() == 'gcc' and not get_option('b_lto') and
    get_option('optimization') != '0' and get_option('b_sanitize') == 'none')
  add_project_arguments('-flto', '-ffat-lto-objects', language: 'c')
  add_project_link_arguments('-fno-lto', language: languages)
  whole_program_arguments = ['-flto', '-flto=auto'] # only the first form overrides -fno-lto
endif

# The tool reads a replica's files with a few functions of log and replica.  This lets its linker drop all others.
separate_sections = ['-ffunction-sections', '-fdata-sections']

source_include = include_directories('src')
thread_dependency = dependency('threads')
python = find_program('python3')

# An include that goes up ends the build.
custom_target('layers', output: 'layers.stamp', depfile: 'layers.d', build_by_default: true,
  command: [python, files('tools/check_layers.py'), '--stamp', '@OUTPUT@', '--depfile', '@DEPFILE@'])

# Modules, lowest first: each may use those above its line, never those below.
subdir('src/base')
subdir('src/io')
subdir('src/wire')
subdir('src/raft')
subdir('src/log')
subdir('src/replica')
subdir('src/auth')
subdir('src/pattern')
subdir('src/schema')
subdir('src/schema/protobuf')
subdir('src/cluster')
subdir('src/consumer')
subdir('src/producer')
subdir('src/txn')
subdir('src/share')
subdir('src/redrive')
subdir('src/registry')
subdir('src/delay')
subdir('src/balance')
subdir('src/archive')
subdir('src/backup')
subdir('src/broker')
subdir('src/admin')
subdir('src/help')
subdir('src/daemon')
subdir('src/cli')

version_source = custom_target('version', output: 'version.c', build_always_stale: true,
  command: [python, files('tools/version.py'), '--source', '@OUTPUT@'])

# librdkafka starts threads with C11's thrd_create(), which the thread sanitizer does not know: a program
# built with it would crash in the first such thread.
client_options = get_option('b_sanitize') == 'thread' ? ['b_sanitize=none'] : []

# Each program loads its own object for Protobuf, so the two packages may differ in their versions.
plugins = {}
foreach program, options : {'flotillad': [], 'flotilla': client_options}
  plugins += {program: shared_module(program + '-protobuf', options.length() > 0 ? protobuf_sources : [],
    name_prefix: '',
    install: true,
    install_dir: 'lib/flotilla',
    link_whole: options.length() > 0 ? [] : protobuf_library,
    link_args: '-Wl,-soname,' + program + '-protobuf.so', # gives each its own build id
    cpp_args: protobuf_arguments,
    override_options: protobuf_options + options,
    include_directories: source_include,
    dependencies: libprotobuf_dependency)}
endforeach

flotillad = executable('flotillad', flotillad_sources, protobuf_loader_sources, version_source,
  install: true,
  link_args: program_link_arguments + whole_program_arguments,
  link_depends: plugins['flotillad'],
  include_directories: source_include,
  dependencies: [base_dependency, io_dependency, wire_dependency, cluster_dependency, broker_dependency,
                 admin_dependency, schema_dependency, dependency('yaml-0.1'), thread_dependency])
client_dependency = [cluster_dependency, archive_dependency, delay_dependency, share_dependency, redrive_dependency,
                     schema_dependency, replica_dependency]
if client_options.length() > 0
  client_dependency = declare_dependency(
    link_with: static_library('client', base_sources, wire_sources, wire_generated, cluster_sources, archive_sources,
      delay_sources, share_sources, redrive_sources, schema_sources, pattern_sources, io_sources, raft_sources,
      log_sources, replica_sources,
      override_options: client_options + ['cpp_std=c++17'],
      include_directories: source_include,
      dependencies: [wire_compression_dependencies, openssl_dependency, seccomp_dependency, store_dependencies, curl_headers]),
    include_directories: source_include,
    sources: wire_generated_headers,
    dependencies: [wire_compression_dependencies, re2_dependency])
endif
flotilla = executable('flotilla', flotilla_sources, protobuf_loader_sources, version_source,
  install: true,
  link_args: program_link_arguments + ['-Wl,--gc-sections'],
  link_depends: plugins['flotilla'],
  override_options: client_options,
  include_directories: source_include,
  c_args: ['-D_GNU_SOURCE'],
  link_with: static_library('client_store', io_store_sources, override_options: client_options,
    include_directories: source_include, dependencies: [store_dependencies, curl_headers, openssl_dependency]),
  dependencies: [client_dependency, dependency('rdkafka'), dependency('jansson'),
                 dependency('libcurl'), dependency('openssl'), store_dependencies])
subdir('examples')
subdir('packaging')
if dependency('cmocka', required: get_option('tests')).found()
  subdir('tests')
endif

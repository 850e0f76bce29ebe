admin_sources = files(
  'admin.c',
  'http_port.c',
  'page_worker.c',
  'pages.c',
)
subdir('call')
subdir('guard')
subdir('view')
subdir('monitor')
subdir('api')
subdir('registry')
subdir('console')
admin_library = static_library('admin', admin_sources, console_files,
  include_directories: source_include,
  dependencies: [base_dependency, io_dependency, wire_dependency, broker_dependency, replica_dependency,
                 log_dependency, cluster_dependency, dependency('libmicrohttpd'), dependency('jansson'),
                 dependency('gnutls'), auth_dependency, redrive_dependency, schema_dependency, thread_dependency])
admin_dependency = declare_dependency(link_with: admin_library, include_directories: source_include,
  dependencies: [base_dependency, io_dependency, broker_dependency, dependency('libmicrohttpd'),
                 dependency('jansson'), dependency('gnutls')])

openssl_dependency = dependency('openssl', version: '>=3.0')
seccomp_dependency = dependency('libseccomp')
# curl_library.c loads libcurl when it is needed.
curl_headers = dependency('libcurl').partial_dependency(compile_args: true, includes: true)
# store_documents.c does the same with expat.
store_dependencies = [dependency('expat').partial_dependency(compile_args: true, includes: true),
                      dependency('jansson'), dependency('dl'), thread_dependency]
# The tool takes these, to judge certificates, read an archive and load a plugin as a broker does.
io_trust_sources = files('tls_files.c', 'tls_trust.c')
io_streams_sources = files('standard_streams.c')
io_store_sources = files(
  'address.c', 'curl_library.c', 'heap_trim.c', 'plugin.c', 'store.c', 'store_bucket.c', 'store_credentials.c',
  'store_directory.c', 'store_documents.c', 'store_signature.c', 'store_transfer.c', 'thread.c',
)
io_sources = io_trust_sources + io_streams_sources + io_store_sources + files(
  'ballast.c', 'connect.c',
  'closer.c', 'control_group.c', 'download.c', 'file.c', 'file_pool.c', 'flusher.c', 'handshake.c', 'job_thread.c', 'listener.c',
  'loop.c', 'names.c', 'path.c', 'path_content.c', 'path_free_space.c', 'path_reclaim.c', 'process.c', 'processors.c',
  'sandbox_calls.c', 'sandbox_paths.c', 'sandbox_user.c', 'shard.c', 'side_by_side.c', 'stream.c',
  'stream_receive.c', 'stream_send.c', 'timer.c', 'tls.c', 'tls_outgoing.c',
  'tls_session.c', 'tls_subject.c', 'volume.c', 'worker.c',
  'store_client.c', 'tls_bridge.c', 'tls_validity.c', 'turn_meter.c',
)
io_dependencies = [base_dependency, openssl_dependency, seccomp_dependency, store_dependencies]
io_library = static_library('io', io_sources, include_directories: source_include,
  dependencies: [io_dependencies, curl_headers])
io_dependency = declare_dependency(link_with: io_library, include_directories: source_include,
  dependencies: io_dependencies)

# The tool takes these for the client's side of SCRAM.
auth_client_sources = files('base64.c', 'scram.c')
auth_sources = auth_client_sources + files('http_login.c', 'java_pattern.c', 'json_flat.c', 'jwks.c', 'jwt.c',
  'principal_rules.c', 'sasl.c', 'sasl_bearer.c', 'sasl_plain.c', 'sasl_scram.c', 'sasl_user.c', 'token_list.c')
auth_libraries = [compiler.find_library('cjose', has_headers: 'cjose/cjose.h'), dependency('jansson'),
                  dependency('libcrypto'), dependency('libpcre2-8')]
auth_library = static_library('auth', auth_sources,
  include_directories: source_include,
  dependencies: [base_dependency, auth_libraries])
auth_dependency = declare_dependency(link_with: auth_library, include_directories: source_include,
  dependencies: [base_dependency, auth_libraries])

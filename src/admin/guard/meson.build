admin_sources += files(
  'admin_tls.c',
  'console_rules.c',
  'gate.c',
  'token_file.c',
  'http_clients.c',
)

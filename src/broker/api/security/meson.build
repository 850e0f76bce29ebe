# Logins, users, ACLs and quotas.
broker_sources += files(
  'api_acls.c',
  'api_client_quotas.c',
  'api_sasl_authenticate.c',
  'api_sasl_handshake.c',
  'api_user_scram_credentials.c',
  'security_request.c',
)

# Quotas of clients.
broker_sources += files(
  'quota_ledger.c',
)

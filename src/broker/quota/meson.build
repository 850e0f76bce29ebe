# Quotas of clients.
broker_sources += files(
  'quota.c',
  'quota_ledger.c',
)

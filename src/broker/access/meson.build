# Authorization: the rights that requests need, and whether a client has them.
broker_sources += files(
  'access.c',
  'audit.c',
  'denial.c',
)

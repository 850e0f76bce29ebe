# The numbers that a broker reports to admin ports.
broker_sources += files(
  'backlog_report.c',
  'broker_report.c',
  'partition_lag.c',
)

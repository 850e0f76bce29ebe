# The numbers that a broker reports to admin ports.
broker_sources += files(
  'broker_report.c',
  'partition_lag.c',
)

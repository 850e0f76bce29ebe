# The numbers that a broker reports to admin ports.
broker_sources += files(
  'partition_lag.c',
  'survey.c',
)

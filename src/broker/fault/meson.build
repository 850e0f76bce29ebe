# Fault injection: the rules, and the requests that they strike.
broker_sources += files(
  'fault_rule.c',
  'request_faults.c',
)

# The controller leader's work around the planner.
broker_sources += files(
  'balancer.c',
  'internal_replicas.c',
  'planning.c',
)

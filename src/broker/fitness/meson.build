# Whether this broker can serve clients and vote, and what it does when it cannot.
broker_sources += files(
  'fitness_watch.c',
  'leader_drain.c',
  'vote_census.c',
  'vote_watch.c',
)

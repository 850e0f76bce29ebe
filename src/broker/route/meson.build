# The ways from a request to the shard, the Raft group and the leader that serve it.
broker_sources += files(
  'coordinator_kind.c',
  'delayed_operation.c',
  'leader_call.c',
  'leader_feed.c',
  'leader_table.c',
  'scatter.c',
  'shard_call.c',
  'topic_place.c',
)

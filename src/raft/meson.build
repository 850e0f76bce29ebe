raft_sources = files(
  'append.c', 'backlog.c', 'check.c', 'comparison.c', 'effects.c', 'election.c', 'lag.c', 'membership.c', 'progress.c',
  'quiesce.c', 'raft.c', 'read_barrier.c', 'receive.c', 'reconfigure.c', 'recovery.c', 'replication.c', 'terms.c', 'tick.c',
  'transfer.c', 'unreadable.c', 'vote_return.c', 'writes.c')
raft_library = static_library('raft', raft_sources,
  include_directories: source_include,
  dependencies: [base_dependency])
raft_dependency = declare_dependency(link_with: raft_library, include_directories: source_include,
  dependencies: [base_dependency])

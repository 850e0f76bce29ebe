# One subfolder per room: tests/unit/<room>/meson.build.
foreach room : ['base', 'io', 'wire', 'raft', 'log', 'replica', 'auth', 'pattern', 'schema',
                'cluster', 'consumer', 'producer', 'txn', 'share', 'registry', 'delay', 'balance', 'archive', 'backup', 'broker', 'toy_api', 'admin', 'daemon', 'cli']
  subdir(room)
endforeach

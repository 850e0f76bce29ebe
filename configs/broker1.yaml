# Broker 1 of the sample cluster: three brokers on this machine.  `flotillad --help` lists every key.
broker_id: 1
cluster_name: flotilla-sample
data_directory: ./run/broker1

kafka_listener: 127.0.0.1:9092
peer_listener: 127.0.0.1:19092
admin_listener: 127.0.0.1:9644

# The same list on every broker.
controllers:
  - 1@127.0.0.1:19092
  - 2@127.0.0.1:19093
  - 3@127.0.0.1:19094

# Made by `make run` (build/flotilla cert).
peer_tls_ca: ./run/certs/ca.pem
peer_tls_certificate: ./run/certs/broker1.pem
peer_tls_key: ./run/certs/broker1.key

# For trials: the console at localhost changes the cluster without a login.
console_open_changes: true

# For trials: retention and tiered storage show their effect within seconds.
retention_check_ms: 2000

# Three brokers share this machine; a broker that has one to itself leaves this out (one shard a core).
shards: 1

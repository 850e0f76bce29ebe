# One broker that serves this machine alone.  `man flotilla.yaml` explains every key.
# After a change:  flotillad --check && systemctl restart flotilla

# The first start writes these two into the data directory.  Choose them before.
broker_id: 1
cluster_name: flotilla

data_directory: /var/lib/flotilla

kafka_listener: 127.0.0.1:9092      # Kafka clients
peer_listener: 127.0.0.1:19092      # other brokers
admin_listener: 127.0.0.1:9644      # console, /metrics, /readyz
#registry_listener: 127.0.0.1:8081  # the schema registry

# For a cluster, name the same founders on every broker, also before the first start.
#controllers: [1@10.1.0.1:19092, 2@10.1.0.2:19092, 3@10.1.0.3:19092]
#default_replication_factor: 3

# Addresses that other machines reach need TLS and passwords: OPERATING.md, "Configure", in
# /usr/share/doc/flotilla-server has a whole config.  On a network that you trust, this lifts the rule:
#allow_insecure: true

# Topics keep messages for seven days unless they say otherwise.  For one day:
#topic_defaults: [retention.ms=86400000]

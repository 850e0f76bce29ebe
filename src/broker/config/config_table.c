/* SPDX-License-Identifier: Apache-2.0
 *
 * config_table.c -- the rows of the table.
 *
 * Not here: YAML and flags (src/daemon), rules between keys (config_rules.c), the conversion
 * between texts and values (config_value.c).
 */
#include "broker/config/config_table.h"

#include "base/assert.h"
#include "broker/config/config_value.h"
#include "broker/config/listener_table.h"

#include <string.h>

#define CONFIG_OBJECT struct broker_config

static const char *const sandboxes[] = {"off", "basic", "strict", NULL};
static const char *const auto_balances[] = {"off", "repair", "all", NULL};
static const char *const migrations[] = {"disabled", "upgrade", "downgrade", "bidirectional", NULL};

static const struct config_row rows[] = {
    UINT("broker_id", broker_id, "1", 1, INT32_MAX, "broker.id",
         "Number of this broker, different on every broker of the cluster."),
    TEXT("cluster_name", cluster_name, "flotilla", "",
         "Name of the cluster, part of every broker's certificate. Brokers refuse brokers of "
         "another cluster."),
    LIST("controllers", MEMBER, controllers, controller_count, "", "controller.quorum.voters",
         "Brokers that found the cluster, as id@host:port of their peer_listener. Each founder has "
         "the "
         "same list; a broker that joins later names any running brokers. Empty: this broker "
         "alone."),
    UINT(
        "founding_level", founding_level, "0", 0, INT16_MAX, "",
        "Feature level (flotilla.version) of a new cluster. 0: the newest. 16 lets the release "
        "before join, and lower values count as 16. Give all controllers the same value. No effect "
        "on a cluster that exists."),
    UINT("founding_transaction_version", founding_transaction_version, "2", 0, 2, "",
         "Level of transaction.version in a new cluster. Below 2, clients use transactions v1. "
         "Give all controllers the same value. No effect on a cluster that exists."),
    TEXT(
        "founding_cluster_id", founding_cluster_id_text, "", "",
        "Cluster id that a new cluster tells its clients, in Kafka's form of 22 characters. Empty: "
        "a random one. Set the same value on every founder, and keep it. It does not change the id "
        "of a cluster that exists."),
    TEXT("rack", rack, "", "broker.rack",
         "Rack or zone of this broker. The replicas of a partition are spread over racks."),
    PATH("data_directory", data_directory, "", "log.dirs",
         "Directory for all data. Every config must name it. A broker refuses an empty directory "
         "until flotillad --init has prepared it."),
    UINT("shards", shards, "0", 0, 64, "",
         "Threads that serve requests. 0: one for each processor that the broker may use (affinity "
         "and control groups count), at most 16."),
    TEXT("log_level", log_level, "info", "",
         "Lowest level of log lines that the broker writes: debug, info, warn or error."),

    LIST("listeners", LISTENER, listeners, listener_count, "", "listeners",
         "Named listeners (docs/operating/security/listeners.md). For a purpose that this list "
         "lacks, kafka_listener, peer_listener, admin_listener or registry_listener applies. As a "
         "flag: '[{name: a, address: \"127.0.0.1:9093\"}]'."),
    ADDRESS("kafka_listener", kafka_host, kafka_port, "127.0.0.1:9092", "",
            "Address on which the broker listens for Kafka clients."),
    ADVERTISED("kafka_advertised", advertised_host, advertised_port, "", "advertised.listeners",
               "Address that the broker gives to clients. Empty: kafka_listener. auto: the address "
               "by which each client came."),
    TEXT("nat_gateway", nat_gateway, "", "",
         "Gateway and prefix of a container's network, such as 172.17.0.1/16. A lone broker that "
         "advertises loopback tells the other hosts of this network the address by which they "
         "came."),
    ADDRESS("peer_listener", peer_host, peer_port, "127.0.0.1:19092", "",
            "Address on which the broker listens for the other brokers."),
    ADDRESS("peer_advertised", peer_advertised_host, peer_advertised_port, "", "",
            "Address that the broker gives to the other brokers. Empty: this broker's address in "
            "controllers, or peer_listener if controllers does not name this broker."),
    ADDRESS("admin_listener", admin_host, admin_port, "127.0.0.1:9644", "",
            "Address of the HTTP server with /metrics, /healthz and /readyz. Port 0: no server."),
    ADDRESS("registry_listener", registry_host, registry_port, "", "",
            "Address of the schema registry's REST API (docs/guides/SCHEMAS.md), such as "
            "127.0.0.1:8081. Empty or port 0: no registry."),

    BOOLEAN("allow_insecure", allow_insecure, "false", "",
            "Allows listeners without authentication on addresses other than loopback."),
    PATH("peer_tls_ca", peer_tls_ca, "", "",
         "PEM file with the certificate authority of the brokers. Empty: no TLS between brokers, "
         "which needs a peer_listener on a loopback address, or allow_insecure."),
    PATH("peer_tls_certificate", peer_tls_certificate, "", "",
         "PEM file with this broker's certificate, whose URI is "
         "flotilla://<cluster_name>/broker/<id>. The broker loads changed files while it runs."),
    PATH("peer_tls_key", peer_tls_key, "", "",
         "PEM file with the certificate's private key, readable by its owner and group alone."),
    LIST(
        "peer_allow", TEXT, peer_allow, peer_allow_count, "127.0.0.0/8,::1/128,controllers", "",
        "Address blocks (CIDR) from which brokers may connect. The word controllers stands for the "
        "hosts in that key and for all brokers that these know."),
    BOOLEAN("authorization", authorization, "false", "",
            "Allows clients nothing but what ACLs grant. Set the same value on every broker."),
    BOOLEAN("allow_everyone_if_no_acl_found", allow_everyone_if_no_acl_found, "false",
            "allow.everyone.if.no.acl.found",
            "With authorization, allows every client everything on a resource that no ACL covers, "
            "the cluster included. Set the same value on every broker."),
    LIST("super_users", PRINCIPAL, super_users, super_user_count, "", "super.users",
         "Principals that need no ACL. In a flag, semicolons separate them."),
    TEXT("first_admin", first_admin, "", "",
         "Name of a SCRAM user that the cluster creates once, and that is a super user."),
    PATH("first_admin_password_file", first_admin_password_file, "", "",
         "File with the first password of first_admin."),
    PATH("admin_tokens_file", admin_tokens_file, "", "",
         "File with bearer tokens for the admin port (docs/operating/security/admin-port.md)."),
    LIST("admin_host_names", TEXT, admin_host_names, admin_host_name_count, "", "",
         "Further host names, without a port, under which an admin port or a schema registry "
         "without a login answers, such as that of a proxy "
         "(docs/operating/security/admin-port.md)."),
    BOOLEAN("console_open_messages", console_open_messages, "false", "",
            "Lets the console show messages to other machines without a login, if clients need "
            "none either."),
    BOOLEAN("console_open_changes", console_open_changes, "false", "",
            "Lets the console change the cluster without a login, only at localhost and if clients "
            "need no login either. For trials; --dev turns it on."),
    BOOLEAN("fault_injection", fault_injection, "false", "",
            "Lets callers of the admin port make requests fail and data expire. Only for tests "
            "(docs/guides/TESTING_WITH_FLOTILLA.md)."),
    UINT("authentication_timeout_ms", authentication_timeout_ms, "10000", 100, INT32_MAX, "",
         "Time that a new connection has for SASL. Its TLS handshake has as long, but at most five "
         "seconds."),
    UINT("reauthentication_ms", reauthentication_ms, "0", 0, INT32_MAX, "connections.max.reauth.ms",
         "Time after which a SASL client must authenticate again. 0: only when its token expires."),
    TEXT("oauth_jwks", oauth_jwks, "", "sasl.oauthbearer.jwks.endpoint.url",
         "File or https address with the public keys (JWKS) of the issuer of OAUTHBEARER tokens."),
    PATH("oauth_jwks_ca", oauth_jwks_ca, "", "",
         "PEM file with the certificate authority of the address in oauth_jwks. Empty: those of "
         "the system."),
    UINT("oauth_jwks_refresh_ms", oauth_jwks_refresh_ms, "3600000", 100, INT32_MAX,
         "sasl.oauthbearer.jwks.endpoint.refresh.ms", "Time between two readings of oauth_jwks."),
    TEXT("oauth_issuer", oauth_issuer, "", "sasl.oauthbearer.expected.issuer",
         "Issuer (iss) that a token must name."),
    TEXT("oauth_audience", oauth_audience, "", "sasl.oauthbearer.expected.audience",
         "Audience (aud) that a token must name. '*': any or none, so the issuer's tokens for "
         "other services pass too."),
    TEXT("oauth_principal_claim", oauth_principal_claim, "sub", "sasl.oauthbearer.sub.claim.name",
         "Claim of a token that holds the user's name."),
    UINT("oauth_clock_skew_ms", oauth_clock_skew_ms, "30000", 0, 3600000, "",
         "Time by which the clocks of issuer and broker may differ."),
    WORD("sandbox", sandbox, sandboxes, "basic", "",
         "Privileges that the process drops (docs/operating/security/sandbox.md). basic: no new "
         "privileges, no programs started, no core dumps of secrets. strict: also only the "
         "configured files and known system calls."),
    TEXT("run_as", run_as, "", "",
         "User that a broker started by root becomes before it opens any file or port."),

    UINT("connections_max", connections_max, "10000", 10, 1000000, "max.connections",
         "Client connections that the broker holds at the same time."),
    UINT("connections_per_address_max", connections_per_address_max, "1000", 1, 1000000,
         "max.connections.per.ip",
         "Client connections that the broker holds from one address at the same time."),
    UINT("connections_per_second_max", connections_per_second_max, "2147483647", 1, INT32_MAX,
         "max.connection.creation.rate",
         "New client connections that the broker accepts in a second. More connections wait."),
    UINT("connections_per_address_per_second_max", connections_per_address_per_second_max,
         "2147483647", 1, INT32_MAX, "",
         "New client connections that the broker accepts from one address in a second. The broker "
         "closes those beyond."),
    UINT("tls_handshakes_max", tls_handshakes_max, "512", 1, 1000000, "",
         "TLS handshakes in progress on each listener for clients. More handshakes wait, and "
         "displace those whose clients have fallen silent."),
    UINT("unauthenticated_bytes_max", unauthenticated_bytes_max, "67108864", 65536, 1099511627776,
         "", "Memory for all connections that have not finished SASL."),
    UINT("connection_idle_ms", connection_idle_ms, "600000", 1000, INT32_MAX,
         "connections.max.idle.ms",
         "Time without a request after which the broker closes a connection."),
    UINT("request_bytes_max", request_bytes_max, "104857600", 65536, 1073741824,
         "socket.request.max.bytes",
         "Size of the largest request. The broker closes a connection that sends a larger one."),
    UINT("request_partial_ms", request_partial_ms, "30000", 100, INT32_MAX, "",
         "Time from a request's first byte to its last. A request of another broker may take "
         "longer as long as data arrives."),
    UINT("requests_partial_bytes_max", requests_partial_bytes_max, "268435456", 1048576,
         1099511627776, "queued.max.request.bytes",
         "Memory for large requests that have not arrived completely, for all clients together. "
         "Beyond this limit the broker reads them one after another."),
    UINT("memory_budget_bytes", memory_budget_bytes, "0", 0, 1099511627776, "",
         "Memory for requests, unflushed and unsent records, producers and caches together, at "
         "least 64 MiB. Each has a fixed part, which also caps its own key. 0: three quarters of "
         "the control group's limit, and at most half of the machine's memory. This default does "
         "not cap a key for requests or the archive that you have changed."),
    UINT("producers_bytes_max", producers_bytes_max, "268435456", 65536, 1099511627776, "",
         "Memory for idempotent producers, about 300 bytes for each in each partition. Beyond it "
         "the broker warns, and forgets producers after 15 minutes of silence."),
    UINT("requests_bytes_max", requests_bytes_max, "1073741824", 1048576, 1099511627776, "",
         "Memory for the unanswered requests of all clients. Beyond this limit the broker pauses "
         "reading."),
    UINT("response_stall_ms", response_stall_ms, "30000", 100, INT32_MAX, "",
         "Time after which the broker closes a connection whose client reads none of its answers."),
    UINT("requests_in_flight_max", requests_in_flight_max, "1000", 1, 100000, "",
         "Unanswered requests of a connection at which the broker pauses reading from it."),
    UINT("fetch_sessions_max", fetch_sessions_max, "1000", 0, 1000000,
         "max.incremental.fetch.session.cache.slots",
         "Incremental fetch sessions (KIP-227) that the broker keeps. Clients without a session "
         "exchange the full list of partitions in every fetch."),

    BOOLEAN("auto_create_topics", auto_create_topics, "true", "auto.create.topics.enable",
            "Creates a topic when a client asks for one that does not exist."),
    UINT("default_partitions", default_partitions, "1", 1, 100000, "num.partitions",
         "Partitions of a new topic when the request names no number."),
    UINT("default_replication_factor", default_replication_factor, "0", 0, 15,
         "default.replication.factor",
         "Replicas of each partition of a new topic when the request names no number. 0: three, or "
         "one on each broker of a smaller cluster."),
    LIST("topic_defaults", TEXT, topic_default_texts, topic_default_text_count, "", "",
         "Topic configs for topics that do not set them, as name=value: retention.ms=86400000, ... "
         "(docs/reference/KAFKA_CONFIGS.md). Where the brokers differ in retention or "
         "compaction, a record stays as long as any of them keeps it."),
    BOOLEAN("enable_follower_read", enable_follower_read, "false", "",
            "Lets clients that name their rack read from a replica in that rack which has caught "
            "up. Set the same value on every broker."),

    UINT("offsets_topic_partitions", offsets_topic_partitions, "50", 1, 10000,
         "offsets.topic.num.partitions",
         "Partitions of __consumer_offsets, a topic that the first consumer group creates."),
    UINT("offsets_topic_replication_factor", offsets_topic_replication_factor, "3", 1, 15,
         "offsets.topic.replication.factor",
         "Replicas of each partition of __consumer_offsets. A smaller cluster has one "
         "on each broker."),
    UINT("offsets_retention_minutes", offsets_retention_minutes, "10080", 1, INT32_MAX,
         "offsets.retention.minutes",
         "Time for which the broker keeps committed offsets after the last member has left the "
         "consumer group."),
    UINT("offset_metadata_max_bytes", offset_metadata_max_bytes, "4096", 0, 65536,
         "offset.metadata.max.bytes",
         "Size of the text that a client may store with a committed offset."),
    UINT("group_initial_rebalance_delay_ms", group_initial_rebalance_delay_ms, "3000", 0, 300000,
         "group.initial.rebalance.delay.ms",
         "Time for which the first member of a consumer group waits for others to join."),
    UINT("group_min_session_timeout_ms", group_min_session_timeout_ms, "6000", 1, INT32_MAX,
         "group.min.session.timeout.ms",
         "Shortest session timeout that a member of a consumer group may request."),
    UINT("group_max_session_timeout_ms", group_max_session_timeout_ms, "1800000", 1, INT32_MAX,
         "group.max.session.timeout.ms",
         "Longest session timeout that a member of a consumer group may request."),
    UINT("group_max_size", group_max_size, "10000", 1, 1000000, "group.max.size",
         "Members that a classic consumer group may have."),
    UINT("group_consumer_session_timeout_ms", consumer_session.default_ms, "45000", 1, INT32_MAX,
         "group.consumer.session.timeout.ms",
         "Time without a heartbeat after which a member with group.protocol=consumer loses its "
         "partitions."),
    UINT("group_consumer_min_session_timeout_ms", consumer_session.min_ms, "45000", 1, INT32_MAX,
         "group.consumer.min.session.timeout.ms",
         "Lowest consumer.session.timeout.ms that a group's config may set."),
    UINT("group_consumer_max_session_timeout_ms", consumer_session.max_ms, "60000", 1, INT32_MAX,
         "group.consumer.max.session.timeout.ms",
         "Highest consumer.session.timeout.ms that a group's config may set."),
    UINT("group_consumer_heartbeat_interval_ms", consumer_heartbeat.default_ms, "5000", 1,
         INT32_MAX, "group.consumer.heartbeat.interval.ms",
         "Time between the heartbeats of a member with group.protocol=consumer."),
    UINT("group_consumer_min_heartbeat_interval_ms", consumer_heartbeat.min_ms, "5000", 1,
         INT32_MAX, "group.consumer.min.heartbeat.interval.ms",
         "Lowest consumer.heartbeat.interval.ms that a group's config may set."),
    UINT("group_consumer_max_heartbeat_interval_ms", consumer_heartbeat.max_ms, "15000", 1,
         INT32_MAX, "group.consumer.max.heartbeat.interval.ms",
         "Highest consumer.heartbeat.interval.ms that a group's config may set."),
    UINT("group_consumer_assignment_interval_ms", consumer_assignment.default_ms, "1000", 0,
         INT32_MAX, "group.consumer.assignment.interval.ms",
         "Least time between two assignments that the broker computes for a consumer group."),
    UINT("group_consumer_min_assignment_interval_ms", consumer_assignment.min_ms, "0", 0, INT32_MAX,
         "group.consumer.min.assignment.interval.ms",
         "Lowest consumer.assignment.interval.ms that a group's config may set."),
    UINT("group_consumer_max_assignment_interval_ms", consumer_assignment.max_ms, "15000", 0,
         INT32_MAX, "group.consumer.max.assignment.interval.ms",
         "Highest consumer.assignment.interval.ms that a group's config may set."),
    UINT("group_consumer_max_size", group_consumer_max_size, "10000", 1, 1000000,
         "group.consumer.max.size", "Members that a group with group.protocol=consumer may have."),
    WORD("group_consumer_migration_policy", group_consumer_migration_policy, migrations,
         "bidirectional", "group.consumer.migration.policy",
         "Changes of protocol that a consumer group may make while it has members. upgrade: from "
         "classic to consumer."),
    LIST("group_consumer_assignors", TEXT, group_consumer_assignors, group_consumer_assignor_count,
         "uniform,range", "group.consumer.assignors",
         "Assignors that members may name in group.remote.assignor. The first is the default."),
    UINT("group_share_session_timeout_ms", share_session.default_ms, "45000", 1, INT32_MAX,
         "group.share.session.timeout.ms",
         "Time without a heartbeat after which a share consumer is removed from its group."),
    UINT("group_share_min_session_timeout_ms", share_session.min_ms, "45000", 1, INT32_MAX,
         "group.share.min.session.timeout.ms",
         "Lowest share.session.timeout.ms that a group's config may set."),
    UINT("group_share_max_session_timeout_ms", share_session.max_ms, "60000", 1, INT32_MAX,
         "group.share.max.session.timeout.ms",
         "Highest share.session.timeout.ms that a group's config may set."),
    UINT("group_share_heartbeat_interval_ms", share_heartbeat.default_ms, "5000", 1, INT32_MAX,
         "group.share.heartbeat.interval.ms", "Time between the heartbeats of a share consumer."),
    UINT("group_share_min_heartbeat_interval_ms", share_heartbeat.min_ms, "5000", 1, INT32_MAX,
         "group.share.min.heartbeat.interval.ms",
         "Lowest share.heartbeat.interval.ms that a group's config may set."),
    UINT("group_share_max_heartbeat_interval_ms", share_heartbeat.max_ms, "15000", 1, INT32_MAX,
         "group.share.max.heartbeat.interval.ms",
         "Highest share.heartbeat.interval.ms that a group's config may set."),
    UINT("group_share_assignment_interval_ms", share_assignment.default_ms, "1000", 0, INT32_MAX,
         "group.share.assignment.interval.ms",
         "Least time between two assignments that the broker computes for a share group."),
    UINT("group_share_min_assignment_interval_ms", share_assignment.min_ms, "0", 0, INT32_MAX,
         "group.share.min.assignment.interval.ms",
         "Lowest share.assignment.interval.ms that a group's config may set."),
    UINT("group_share_max_assignment_interval_ms", share_assignment.max_ms, "15000", 0, INT32_MAX,
         "group.share.max.assignment.interval.ms",
         "Highest share.assignment.interval.ms that a group's config may set."),
    UINT("group_share_record_lock_duration_ms", share_lock.default_ms, "30000", 1, INT32_MAX,
         "group.share.record.lock.duration.ms",
         "Time that a share consumer may hold a record before another one gets it."),
    UINT("group_share_min_record_lock_duration_ms", share_lock.min_ms, "15000", 1, INT32_MAX,
         "group.share.min.record.lock.duration.ms",
         "Lowest share.record.lock.duration.ms that a group's config may set."),
    UINT("group_share_max_record_lock_duration_ms", share_lock.max_ms, "43200000", 1, INT32_MAX,
         "group.share.max.record.lock.duration.ms",
         "Highest share.record.lock.duration.ms that a group's config may set."),
    UINT("group_share_delivery_count_limit", share_deliveries.fallback, "5", 1, INT16_MAX,
         "group.share.delivery.count.limit",
         "Deliveries of a record after which a share group abandons it."),
    UINT("group_share_min_delivery_count_limit", share_deliveries.min, "2", 1, INT16_MAX,
         "group.share.min.delivery.count.limit",
         "Lowest share.delivery.count.limit that a group's config may set."),
    UINT("group_share_max_delivery_count_limit", share_deliveries.max, "10", 1, INT16_MAX,
         "group.share.max.delivery.count.limit",
         "Highest share.delivery.count.limit that a group's config may set."),
    UINT("group_share_partition_max_record_locks", share_locks.fallback, "2000", 1, 16384,
         "group.share.partition.max.record.locks",
         "Unfinished records that a share group may have in a partition."),
    UINT("group_share_min_partition_max_record_locks", share_locks.min, "100", 1, 16384,
         "group.share.min.partition.max.record.locks",
         "Lowest share.partition.max.record.locks that a group's config may set."),
    UINT("group_share_max_partition_max_record_locks", share_locks.max, "4000", 1, 16384,
         "group.share.max.partition.max.record.locks",
         "Highest share.partition.max.record.locks that a group's config may set."),
    UINT("group_share_max_retention_grace_seconds", group_share_max_grace_seconds, "604800", 0,
         INT32_MAX, "",
         "Highest share.retention.grace.seconds of any share group. A record outlasts its "
         "retention by at most twice this time. 0: queues hold no retention."),
    UINT("group_share_max_size", group_share_max_size, "200", 1, 10000, "group.share.max.size",
         "Members that a share group may have."),
    UINT("group_streams_session_timeout_ms", streams_session.default_ms, "45000", 1, INT32_MAX,
         "group.streams.session.timeout.ms",
         "Time without a heartbeat after which a stream thread loses its tasks."),
    UINT("group_streams_min_session_timeout_ms", streams_session.min_ms, "45000", 1, INT32_MAX,
         "group.streams.min.session.timeout.ms",
         "Lowest streams.session.timeout.ms that a group's config may set."),
    UINT("group_streams_max_session_timeout_ms", streams_session.max_ms, "60000", 1, INT32_MAX,
         "group.streams.max.session.timeout.ms",
         "Highest streams.session.timeout.ms that a group's config may set."),
    UINT("group_streams_heartbeat_interval_ms", streams_heartbeat.default_ms, "5000", 1, INT32_MAX,
         "group.streams.heartbeat.interval.ms", "Time between the heartbeats of a stream thread."),
    UINT("group_streams_min_heartbeat_interval_ms", streams_heartbeat.min_ms, "5000", 1, INT32_MAX,
         "group.streams.min.heartbeat.interval.ms",
         "Lowest streams.heartbeat.interval.ms that a group's config may set."),
    UINT("group_streams_max_heartbeat_interval_ms", streams_heartbeat.max_ms, "15000", 1, INT32_MAX,
         "group.streams.max.heartbeat.interval.ms",
         "Highest streams.heartbeat.interval.ms that a group's config may set."),
    UINT("group_streams_assignment_interval_ms", streams_assignment.default_ms, "1000", 0,
         INT32_MAX, "group.streams.assignment.interval.ms",
         "Least time between two assignments of a streams group."),
    UINT("group_streams_min_assignment_interval_ms", streams_assignment.min_ms, "0", 0, INT32_MAX,
         "group.streams.min.assignment.interval.ms",
         "Lowest streams.assignment.interval.ms that a group's config may set."),
    UINT("group_streams_max_assignment_interval_ms", streams_assignment.max_ms, "15000", 0,
         INT32_MAX, "group.streams.max.assignment.interval.ms",
         "Highest streams.assignment.interval.ms that a group's config may set."),
    UINT("group_streams_initial_rebalance_delay_ms", group_streams_initial_delay_ms, "3000", 0,
         INT32_MAX, "group.streams.initial.rebalance.delay.ms",
         "Time that an empty streams group waits for more members before it assigns."),
    UINT("group_streams_num_standby_replicas", streams_standbys.fallback, "0", 0, 10,
         "group.streams.num.standby.replicas",
         "Standby tasks for each stateful task of a streams group."),
    UINT("group_streams_max_standby_replicas", streams_standbys.max, "2", 0, 10,
         "group.streams.max.standby.replicas",
         "Highest streams.num.standby.replicas that a group's config may set."),
    UINT("group_streams_max_size", group_streams_max_size, "10000", 1, 1000000,
         "group.streams.max.size", "Members that a streams group may have."),
    UINT("producer_id_expiration_ms", producer_id_expiration_ms, "86400000", 1, INT32_MAX,
         "producer.id.expiration.ms",
         "Age of its newest batch at which a partition forgets an idempotent producer."),

    UINT("transaction_topic_partitions", transaction_topic_partitions, "50", 1, 10000,
         "transaction.state.log.num.partitions",
         "Partitions of __transaction_state, a topic that the first transactional producer "
         "creates."),
    UINT("transaction_topic_replication_factor", transaction_topic_replication_factor, "3", 1, 15,
         "transaction.state.log.replication.factor",
         "Replicas of each partition of __transaction_state. A cluster of fewer brokers creates "
         "one on each broker."),
    UINT("transaction_max_timeout_ms", transaction_max_timeout_ms, "900000", 1, INT32_MAX,
         "transaction.max.timeout.ms",
         "Longest transaction timeout that a producer may request. An open transaction holds back "
         "read_committed consumers for up to this time."),
    UINT("transactional_id_expiration_ms", transactional_id_expiration_ms, "604800000", 1,
         INT32_MAX, "transactional.id.expiration.ms",
         "Time without a transaction after which the coordinator forgets a transactional id."),
    UINT("transaction_state_bytes_max", transaction_state_bytes_max, "33554432", 1024, 268435456,
         "",
         "Memory for the transactional ids of one partition of __transaction_state, about 400 "
         "bytes each. Beyond it the coordinator refuses new ids. Partitions of open transactions "
         "may take as much again."),

    UINT("share_topic_partitions", share_topic_partitions, "50", 1, 10000,
         "share.coordinator.state.topic.num.partitions",
         "Partitions of __share_group_state, a topic that the first share consumer creates."),
    UINT("share_topic_replication_factor", share_topic_replication_factor, "3", 1, 15,
         "share.coordinator.state.topic.replication.factor",
         "Replicas of each partition of __share_group_state. A cluster of fewer brokers creates "
         "one on each broker."),
    UINT("share_sessions_max", share_sessions_max, "2000", 1, 1000000,
         "group.share.max.share.sessions",
         "Share sessions that the broker keeps. Each share consumer needs one."),
    UINT("share_state_bytes_max", share_state_bytes_max, "33554432", 1024, 268435456, "",
         "Memory for the states in one partition of __share_group_state, about 300 bytes for each "
         "partition of a share group. Beyond it the coordinator refuses new ones."),

    UINT("delayed_records_max", delayed_records_max, "20000000", 1, INT32_MAX, "",
         "Waiting records, of 16 bytes of memory each, at which the partitions of delay topics "
         "that this broker leads refuse more."),
    UINT("heartbeat_ms", heartbeat_ms, "150", 20, 10000, "",
         "Time between two heartbeats from a leader to its followers."),
    UINT("election_ms", election_ms, "1000", 100, 60000, "",
         "Election timeout: a follower that hears nothing for one to two times this long asks for "
         "an election. Closed connections reveal at once that a leader's process has ended. A "
         "broker counts as cut off after five times this long, and no sooner than 5 seconds."),
    BOOLEAN("leader_balance", leader_balance, "true", "auto.leader.rebalance.enable",
            "Transfers the leadership of partitions back to their preferred leaders."),
    UINT("leader_balance_delay_ms", leader_balance_delay_ms, "30000", 100, INT32_MAX, "",
         "Time for which a broker must be back before leaderships are transferred to it, and the "
         "time between two checks."),
    WORD("auto_balance", auto_balance, auto_balances, "off", "",
         "Moves that the controller leader starts by itself. repair: for racks, dead brokers, "
         "filling disks and preferred_leader_rack. all: also to even out topics, bytes and load."),
    UINT("auto_balance_interval_ms", auto_balance_interval_ms, "300000", 100, INT32_MAX, "",
         "Time between two plans of auto_balance while no broker comes or goes. A plan uses the "
         "mean load of at least two such intervals."),
    UINT("dead_broker_ms", dead_broker_ms, "1800000", 1000, INT32_MAX, "",
         "Time after which a broker that is down counts as dead. Another broker then takes its "
         "vote in the controller group, and a balance its replicas, as far as racks allow "
         "(docs/internals/design/balance.md)."),
    TEXT("preferred_leader_rack", preferred_leader_rack, "", "",
         "Rack in which new partitions and a balance put the preferred leaders."),
    UINT("catch_up_bytes_per_second", catch_up_bytes_per_second, "104857600", 0, INT64_MAX,
         "leader.replication.throttled.rate",
         "Highest rate at which this broker fills new replicas on other brokers. 0: no limit."),

    TEXT("archive_url", archive_url, "", "",
         "Place of backups and tiered storage (docs/operating/ARCHIVE.md): file:///whole/path or "
         "s3://bucket/prefix. Set the same value on every broker. Empty: no archive."),
    TEXT("archive_endpoint", archive_endpoint, "", "",
         "S3 server of the bucket, as https://host[:port] or http://host[:port]."),
    TEXT("archive_region", archive_region, "us-east-1", "", "Region of the bucket."),
    BOOLEAN("archive_virtual_host", archive_virtual_host, "false", "",
            "Puts the name of the bucket before the host name of archive_endpoint, instead of into "
            "the path."),
    PATH("archive_ca_file", archive_ca_file, "", "",
         "PEM file with the certificate authorities of archive_endpoint and "
         "archive_credentials_url. Empty: those of the system."),
    TEXT("archive_credentials", archive_credentials, "file", "",
         "Source of the keys of the bucket: file, web_identity, container or instance_role."),
    PATH("archive_credentials_file", archive_credentials_file, "", "",
         "File with the keys of the bucket, or with the token of web_identity or container. The "
         "broker reads a changed file while it runs."),
    KEY("archive_credentials_url", TEXT, archive_credentials_url, "", "",
        "Address that gives the keys of web_identity, container or instance_role.",
        .is_sensitive = true),
    TEXT("archive_role_arn", archive_role_arn, "", "", "Role that web_identity assumes."),
    UINT("archive_timeout_ms", archive_timeout_ms, "30000", 100, INT32_MAX, "",
         "Time without progress after which a request to the bucket fails."),
    UINT("archive_delete_delay_ms", archive_delete_delay_ms, "300000", 10, INT32_MAX, "",
         "Time for which a deleted object of tiered storage stays in the archive, so that its "
         "readers can finish."),
    UINT("archive_orphan_retention_ms", archive_orphan_retention_ms, "259200000", 10, INT32_MAX, "",
         "Time for which an object stays in the archive although the cluster does not know it. It "
         "may hold the records of a history that the cluster has lost."),
    UINT("archive_memory_bytes", archive_memory_bytes, "268435456", 65536, 1099511627776, "",
         "Memory for the archive, of all shards: half for uploads, half for reads."),
    UINT("archive_upload_bytes_per_second", archive_upload_bytes_per_second, "0", 0, INT64_MAX, "",
         "Highest rate of this broker's uploads to the archive. 0: no limit."),
    UINT("backup_interval_ms", backup_interval_ms, "0", 0, UINT32_MAX, "",
         "Time from one backup to the next (docs/operating/BACKUP.md). The value of the "
         "controller leader counts. 0: no schedule."),
    UINT("backup_keep", backup_keep, "0", 0, 100000, "",
         "Number of whole backups that the controller leader keeps; it deletes all older ones. 0: "
         "all stay."),
    UINT("backup_retry_ms", backup_retry_ms, "600000", 0, UINT32_MAX, "",
         "Time for which a running backup waits for an archive that is down, before it fails."),
    TEXT("backup_exclude_topics", backup_exclude_topics, "", "",
         "Topics that backups leave out, between commas; * stands for any text. The value of the "
         "controller leader counts."),

    UINT(
        "disk_reserve_bytes", disk_reserve_bytes, "268435456", 0, INT64_MAX, "",
        "Free disk space below which the broker takes no new data. 0: no reserve; a full disk ends "
        "the broker."),
    UINT("segment_recycle_ms", segment_recycle_ms, "600000", 0, INT32_MAX, "",
         "Longest time for which a busy partition keeps the file of a segment that retention has "
         "deleted, to overwrite it with a new segment. 0: files are removed at once."),
    UINT("wal_threshold_bytes", wal_threshold_bytes, "0", 0, 1 << 20, "",
         "Size up to which a partition's append shares a sync through the write-ahead stream, and "
         "is written twice. 0: the broker chooses by the disk's measured costs, and on a congested "
         "disk also delays flushes to save IOPS."),
    UINT("page_cache_keep_ms", page_cache_keep_ms, "300000", 0, INT32_MAX, "",
         "Time after a partition's last read for which its leader leaves large writes in the page "
         "cache. 0: also without any read."),
    UINT("retention_check_ms", retention_check_ms, "30000", 100, INT32_MAX,
         "log.retention.check.interval.ms",
         "Time between two searches for segments that retention may delete."),
    UINT("compaction_check_ms", compaction_check_ms, "15000", 10, INT32_MAX,
         "log.cleaner.backoff.ms", "Time between two searches for partitions to compact."),
    UINT("compaction_memory_bytes", compaction_memory_bytes, "16777216", 65536, 4294967296,
         "log.cleaner.dedupe.buffer.size",
         "Memory of each shard for the keys of the partition that it compacts. A partition with "
         "more keys takes several rounds."),
    UINT("compaction_bytes_per_second", compaction_bytes_per_second, "33554432", 0, INT64_MAX,
         "log.cleaner.io.max.bytes.per.second",
         "Highest rate at which each shard reads for compaction. 0: no limit."),
    UINT("scrub_bytes_per_second", scrub_bytes_per_second, "4194304", 0, INT64_MAX, "",
         "Highest rate at which the broker reads stored data to find damage. 0: the broker checks "
         "data only when it is used."),
    UINT("scrub_interval_ms", scrub_interval_ms, "3600000", 1000, INT32_MAX, "",
         "Shortest time from the start of one search for damage to the start of the next."),
};

/* Each subject goes on up to the first key of the next one. */
static const struct {
    const char *first_key;
    const char *name;
} subjects[] = {
    {"broker_id", "The broker and its cluster"},
    {"listeners", "Addresses"},
    {"allow_insecure", "Security"},
    {"connections_max", "Client connections"},
    {"auto_create_topics", "Topics"},
    {"offsets_topic_partitions", "Consumer groups and producers"},
    {"transaction_topic_partitions", "Transactions"},
    {"share_topic_partitions", "Share groups"},
    {"delayed_records_max", "Delayed messages"},
    {"heartbeat_ms", "Leaders and replicas"},
    {"archive_url", "The archive"},
    {"backup_interval_ms", "Backups"},
    {"disk_reserve_bytes", "Disk"},
};

const char *config_row_subject(const struct config_row *row)
{
    for (size_t i = 0; i < sizeof subjects / sizeof subjects[0]; i++) {
        if (strcmp(subjects[i].first_key, row->name) == 0) {
            return subjects[i].name;
        }
    }
    return NULL;
}

size_t config_row_count(void)
{
    return sizeof rows / sizeof rows[0];
}

const struct config_row *config_row_at(size_t position)
{
    require(position < config_row_count());
    return &rows[position];
}

const struct config_row *config_row_find(const char *name)
{
    for (size_t i = 0; i < config_row_count(); i++) {
        if (strcmp(rows[i].name, name) == 0) {
            return &rows[i];
        }
    }
    return NULL;
}

void broker_config_init(struct broker_config *config)
{
    memset(config, 0, sizeof *config);
    for (size_t i = 0; i < config_row_count(); i++) {
        config_value_init(config, &rows[i]);
    }
}

void broker_config_free(struct broker_config *config)
{
    for (size_t i = 0; i < config_row_count(); i++) {
        config_value_free(config, &rows[i]);
    }
    listener_config_clear(config);
    topic_config_clear(&config->topic_defaults);
    memset(config, 0, sizeof *config);
}

bool broker_config_set(struct broker_config *config, const struct config_row *row, const char *text,
                       char *error, size_t error_size)
{
    return config_value_set(config, row, text, error, error_size);
}

char *broker_config_format(const struct broker_config *config, const struct config_row *row,
                           char *text, size_t size)
{
    return config_value_format(config, row, text, size);
}

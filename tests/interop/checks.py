"""The checks of the compatibility matrix: every client's program reports each of them by its name, as one
line `ok NAME`, `not ok NAME: why`, or `skip NAME: why` where the client itself has no such call."""

CLIENT_CHECKS = {
    "codec_none": "records produced uncompressed come back",
    "codec_gzip": "the same with gzip",
    "codec_snappy": "the same with snappy",
    "codec_lz4": "the same with lz4",
    "codec_zstd": "the same with zstd",
    "recompression": "records produced uncompressed come back where the topic's compression.type is each of these",
    "keys_and_tombstones": "null, empty and text keys and null values come back as they were",
    "headers": "headers come back in order, with repeated names and empty values",
    "timestamps": "the producer's timestamp comes back",
    "log_append_time": "a topic with LogAppendTime stamps records with the broker's time",
    "order": "1,000 records of a partition come back in order, without gaps",
    "idempotence": "an idempotent producer's records are there once, in order",
    "large_record": "a record of 900,000 bytes comes back",
    "offsets_by_time": "the first record at or after a time is found, also inside a batch",
    "watermarks": "first and last offset of a partition",
    "seek": "reading from a given offset",
    "group_rebalance": "a second member takes its share of the partitions and gives it back when it leaves",
    "group_cooperative": "the same by the cooperative protocol",
    "commit_and_resume": "a later member of a group goes on where the commit was",
    "admin_create_topic": "a topic is created with partitions, replicas and configs, and described so",
    "admin_create_partitions": "a topic gets more partitions",
    "admin_delete_topic": "a topic is deleted and gone",
    "admin_describe_configs": "a topic's configs are described with value and default",
    "admin_alter_configs": "a topic's config is changed and described so",
    "admin_describe_cluster": "cluster id, controller and the three brokers",
    "admin_groups": "groups are listed and described",
    "admin_reset_offsets": "a group's offset is set from outside and its members begin there",
    "admin_delete_group": "a group is deleted and its commits with it",
    "admin_delete_records": "records before an offset are deleted",
    "error_topic_exists": "creating a topic twice: TOPIC_ALREADY_EXISTS",
    "error_unknown_topic": "deleting a topic that is not there: UNKNOWN_TOPIC_OR_PARTITION",
    "error_invalid_topic": "creating a topic with a bad name: INVALID_TOPIC_EXCEPTION",
    "error_replication_factor": "more replicas than brokers: INVALID_REPLICATION_FACTOR",
    "error_bad_config": "a config's value out of its range: INVALID_CONFIG",
    "error_record_too_large": "a record above max.message.bytes: MESSAGE_TOO_LARGE",
    "error_offset_out_of_range": "reading behind the end: OFFSET_OUT_OF_RANGE",
    "error_unknown_group": "deleting a group that is not there: GROUP_ID_NOT_FOUND",
}

TOOL_CHECKS = {
    "topics_create": "kafka-topics --create with partitions, replicas and a config",
    "topics_describe": "kafka-topics --list and --describe",
    "topics_alter": "kafka-topics --alter --partitions",
    "topics_delete": "kafka-topics --delete",
    "configs_topic": "kafka-configs --alter and --describe of a topic",
    "configs_broker": "kafka-configs --describe --all of a broker",
    "console_produce_consume": "kafka-console-producer and -consumer, with keys and headers",
    "get_offsets": "kafka-get-offsets: latest, earliest, by time",
    "consumer_groups_describe": "kafka-consumer-groups --list and --describe with lag",
    "consumer_groups_reset": "kafka-consumer-groups --reset-offsets",
    "consumer_groups_delete": "kafka-consumer-groups --delete-offsets and --delete",
    "delete_records": "kafka-delete-records",
    "log_dirs": "kafka-log-dirs --describe",
    "metadata_quorum_status": "kafka-metadata-quorum describe --status",
    "metadata_quorum_replication": "kafka-metadata-quorum describe --replication",
    "leader_election": "kafka-leader-election of the preferred leader",
    "reassign_partitions": "kafka-reassign-partitions --execute and --verify",
    "broker_api_versions": "kafka-broker-api-versions",
    "features": "kafka-features describe, upgrade",
    "cluster_id": "kafka-cluster cluster-id",
    "producer_perf_test": "kafka-producer-perf-test",
    "consumer_perf_test": "kafka-consumer-perf-test",
    "transactions": "kafka-transactions list, find-hanging and describe-producers where no transaction is",
    "error_unknown_topic": "kafka-topics --describe of a topic that is not there says so",
}

STREAMS_CHECKS = {
    "streams_count": "an application counts words through a repartition and a changelog topic: each word, one by one",
    "streams_resume": "started again, it counts on from its commits",
    "streams_restore": "without its local state, it counts on from the changelog topic",
    "streams_reset_refused": "kafka-streams-application-reset does nothing while the application runs",
    "streams_reset": "the tool deletes the internal topics, and the input is at its start again",
    "streams_recount": "then the application counts the same again, in new internal topics",
    "streams_recount_prepared": "the same where an operator made the new internal topics",
}

# Kind of client -> the heading of its table, and what its program reports.
KINDS = {
    "client": ("Client libraries", CLIENT_CHECKS),
    "streams": ("Kafka Streams", STREAMS_CHECKS),
    "tool": ("Apache Kafka's command-line tools", TOOL_CHECKS),
}

# The package scenarios makes the following checks.
TRANSACTION_CHECKS = {
    "commit": "ten transactions over three partitions are committed and read",
    "abort": "read_committed skips aborted transactions, read_uncommitted shows them",
    "stable_offset": "read_committed waits at an open transaction, and goes on after its commit",
    "fencing": "a new producer with the same id aborts the old one's transaction; the old one is told so",
    "timeout": "the coordinator aborts a transaction after its timeout, and refuses the commit",
    "offsets": "a member's offsets are committed and aborted with its output",
    "restart": "an open transaction outlives kill -9 of all brokers, and is committed",
}

COMPACTION_CHECKS = {
    "plain": "a compacted log of a plain producer is read, at both isolation levels, and then a later record",
    "idempotent": "the same for an idempotent producer",
    "several_producers": "the same for a new idempotent producer for each batch",
    "several_terms": "the same for a log that several leaders wrote",
    "interleaved": "the same for interleaved transactions",
    "aborted": "the same where most transactions were aborted",
}

CONSUMER_PROTOCOL_CHECKS = {
    "rebalance": "members come and go: equal shares, no needless move, each record once",
    "range_assignor": "members choose the broker's range assignor",
    "pattern": "the broker matches a regular expression, also with a later topic",
    "static_member": "a static member returns to its partitions, and none moves meanwhile",
    "migration": "a running classic group changes to the consumer protocol and back: each record once",
    "member_offsets": "a member commits and aborts offsets in transactions",
    "group_restart": "members keep their epochs and partitions over kill -9 of all brokers",
}

SHARE_CHECKS = {
    "share_work": "three workers on two partitions accept each job once",
    "share_retry": "a released job comes again with a higher count; abandoned jobs become dead letters",
    "share_handover": "the job of a killed worker goes to another",
    "share_committed": "with read_committed a worker gets no aborted job",
    "share_delayed": "200 delayed jobs that fall due together run once each, one at a time on all four workers",
    "share_ordering": "with share.ordering=key, a job waits for the earlier ones of its key, through a retry",
    "share_long_job": "a job with a lock of 12 hours goes to no second worker when its leader is drained or restarted",
    "share_restart": "a worker goes on over kill -9 of all brokers, and gets no accepted job again",
}

SHARE_TOOL_CHECKS = {
    "share_console": "kafka-console-share-consumer reads a topic",
    "share_describe": "kafka-share-groups --list and --describe: members, state, offsets and lag",
    "share_reset_and_delete": "kafka-share-groups resets and deletes offsets, and deletes the group",
}

LIVE_TOOL_CHECKS = {
    "transactions_list": "kafka-transactions list, with its filters",
    "transactions_describe": "kafka-transactions describe and describe-producers of an open transaction",
    "transactions_find_hanging": "kafka-transactions find-hanging passes over a transaction that its coordinator knows",
    "transactions_abort": "kafka-transactions abort lets read_committed go on",
    "transactions_terminate": "kafka-transactions forceTerminateTransaction aborts, and fences the producer",
    "transactions_perf_test": "kafka-producer-perf-test with transactions",
    "groups_list": "kafka-consumer-groups and kafka-groups --list show type and state",
    "groups_describe": "kafka-consumer-groups --describe: offsets, members, epochs and assignor",
    "groups_configs": "kafka-configs --alter and --describe of a group",
    "groups_reset_and_delete": "kafka-consumer-groups spares a running group, and resets and deletes an empty one",
}

FAULT_CHECKS = {
    "killed": "the same after kill -9 of the application in an open transaction",
    "brokers_killed": "the same while each broker in turn is killed in an open transaction",
}

SCENARIO_KINDS = {
    "transactions": ("Transactions", TRANSACTION_CHECKS),
    "compaction": ("Compacted topics", COMPACTION_CHECKS),
    "consumer_protocol": ("The consumer protocol (KIP-848)", CONSUMER_PROTOCOL_CHECKS),
    "share": ("Share groups (KIP-932)", SHARE_CHECKS),
    "share_tool": ("Share groups with Apache Kafka's tools", SHARE_TOOL_CHECKS),
    "live_tool": ("Transactions and the consumer protocol with Apache Kafka's tools", LIVE_TOOL_CHECKS),
    "streams_once": ("Kafka Streams, exactly once", {
        "runs": "a word count with exactly_once_v2 gives each count once, in order",
        "upgraded": "the same while transaction.version is raised from 0 to 2", **FAULT_CHECKS}),
    "streams_groups": ("Streams groups (KIP-1071)", {
        "runs": "a word count with group.protocol=streams and exactly_once_v2 gives each count once, in order", **FAULT_CHECKS,
        "shown": "kafka-streams-groups lists the group, and shows its members and offsets",
        "standby": "a second process gets active and standby tasks, and counts on alone after kill -9 of the first",
        "migrated": "the stopped application counts on with the classic protocol, and then with streams again",
        "deleted": "kafka-streams-groups deletes the empty group with its internal topics"}),
    "connect": ("Kafka Connect", {
        "runs": "a distributed worker's exactly-once source gives each line of a file once, in order", **FAULT_CHECKS,
        "sink": "a sink with the consumer protocol and read_committed writes the same file"}),
    "mirror": ("MirrorMaker 2", {
        "runs": "a topic is mirrored between two clusters: each record once, in order", **FAULT_CHECKS,
        "topics_and_groups": "a later topic, its config and a group's offset are mirrored"}),
    "flink": ("Flink", {
        "runs": "a job with KafkaSource, state, checkpoints and an exactly-once KafkaSink gives each result once",
        "task_fails": "the same after a task fails between two checkpoints", **FAULT_CHECKS,
        "pooling": "the same with pooled transactional ids, after a failed task and kill -9"}),
}

# security.py makes the following checks.
SECURED_CHECKS = {
    "tls": "a record is produced and read over TLS",
    "client_certificate": "the same with the permissions of the user in the client's certificate",
    "plain": "the same with SASL PLAIN",
    "scram_sha_256": "the same with SCRAM-SHA-256",
    "scram_sha_512": "the same with SCRAM-SHA-512",
    "oauthbearer": "the same with OAUTHBEARER and a signed token",
    "wrong_password": "a wrong password: the client reports a failed authentication",
    "foreign_token": "the same for a token signed with a foreign key",
    "expired_broker": "a broker's expired certificate: the client reports a failed verification",
    "foreign_broker": "the same for a broker's certificate of a foreign CA",
    "expired_client": "a client's expired certificate: the client reports the broker's TLS alert",
    "foreign_client": "the same for a client's certificate of a foreign CA",
    "denied_topic": "producing without the permission: TOPIC_AUTHORIZATION_FAILED",
}

REAUTHENTICATION_CHECKS = {
    "reauthentication_scram": "producer and consumer renew SCRAM sessions three times and lose no connection",
    "reauthentication_token": "the same with OAUTHBEARER",
}

SECURED_TOOL_CHECKS = {
    "users_add": "kafka-configs adds and describes a SCRAM credential; the user gets in and sees no topic",
    "acls_add": "kafka-acls --add and --list of a prefix; the user sees these topics alone",
    "acls_deny": "kafka-acls --deny-principal hides one of them again",
    "acls_refused": "kafka-acls of a user without permissions: CLUSTER_AUTHORIZATION_FAILED",
    "quotas_user": "kafka-configs sets and describes a user's quota; the user's producer is throttled",
    "quotas_others": "kafka-configs sets, describes and deletes quotas of the default client id and of an address",
    "acls_remove": "kafka-acls --remove takes the permissions away",
    "users_delete": "kafka-configs deletes the credential; the user is refused",
}

SECURITY_KINDS = {
    "secured": ("TLS, SASL and ACLs", SECURED_CHECKS),
    "reauthentication": ("Re-authentication", REAUTHENTICATION_CHECKS),
    "secured_tool": ("Users, ACLs and quotas with Apache Kafka's tools", SECURED_TOOL_CHECKS),
}

# The program of a registry's client gets the Kafka addresses, the URLs of the registry, the tool and a prefix for names.
REGISTRY_CHECKS = {
    "avro": "Avro, with and without references: written through one broker's registry, read through another's",
    "json": "the same with JSON Schema",
    "protobuf": "the same with Protobuf",
    "guid": "the same with the schema's GUID in place of its id",
    "consume": "flotilla consume --decode prints the client's records of all three formats",
    "produce": "the client reads records that flotilla schema register and produce --schema have made",
    "look_up": "a schema is found under its id, also in another spelling",
    "evolution": "a compatible version is taken; an incompatible one is refused with 409",
    "listing": "subjects and versions are listed",
    "configs": "compatibility levels are set and read",
    "deletion": "versions and subjects are soft-deleted, and then permanently",
    "modes": "the mode READONLY refuses a schema, and IMPORT can be set",
}

REGISTRY_KINDS = {"registry": ("Schema registry", REGISTRY_CHECKS)}

ALL_KINDS = KINDS | SCENARIO_KINDS | SECURITY_KINDS | REGISTRY_KINDS

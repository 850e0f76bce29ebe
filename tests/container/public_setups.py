"""Set-ups for Kafka's images that people have published, reduced to what they give the broker's container.

They were taken in the order of a search, whether they work or not.  Host names are replaced by `kafka`, and addresses
of the host by loopback.  `host` and `neighbour` are the ports that serve the host and another container.
"""
import dataclasses


@dataclasses.dataclass
class Setup:
    variables: dict
    host: int = 0
    neighbour: int = 0
    volume: str = ""
    options: tuple = ()
    files: dict = dataclasses.field(default_factory=dict)
    step: str = ""  # a health check or a first step
    refusal: str = ""


def configs(prefix="KAFKA_", **values):
    return {prefix + name.upper(): value for name, value in values.items()}


def kraft(listeners, advertised, voter="1@kafka:9093", **more):
    protocols = ",".join(item.split(":")[0] + ":PLAINTEXT" for item in listeners.split(","))
    return configs(node_id=voter[0], process_roles="broker,controller", controller_quorum_voters=voter, listeners=listeners,
                   advertised_listeners=advertised, controller_listener_names="CONTROLLER",
                   listener_security_protocol_map=protocols, **more)


def zookeeper(advertised, **more):
    return configs(broker_id=1, zookeeper_connect="zookeeper:2181", advertised_listeners=advertised, **more)


BITNAMI = "KAFKA_CFG_"
TWO = "PLAINTEXT://:9092,CONTROLLER://:9093"
TWO_IPV4 = "PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093"
LOCAL, NAMED = "PLAINTEXT://localhost:9092", "PLAINTEXT://kafka:9092"
ONE = {"offsets_topic_replication_factor": 1}
ONES = ONE | {"transaction_state_log_replication_factor": 1, "transaction_state_log_min_isr": 1}
SERVER = "--bootstrap-server localhost:9092"
VERSIONS = f"/opt/kafka/bin/kafka-broker-api-versions.sh {SERVER}"
SETUPS = {
    "mounted-properties": Setup(
        configs(advertised_host_name="localhost"), host=9092, step="flotilla topic describe hello | grep '2 partitions'",
        files={"/opt/kafka/config/server.properties": "broker.id=0\nnum.partitions=2\n"}),
    "tuned-for-a-swarm": Setup(zookeeper(
        NAMED, listeners="PLAINTEXT://:9092", default_replication_factor=1, num_partitions=8, log_retention_minutes=30,
        heap_opts="-Xmx2g", log4j_root_loglevel="ERROR", **ONE), neighbour=9092),
    "unknown-protocol": Setup(zookeeper(
        "CLIENT://kafka:9092,EXTERNAL://localhost:9093", prefix=BITNAMI, listeners="CLIENT://:9092,EXTERNAL://:9093",
        listener_security_protocol_map="CLIENT:PLAINTEXT,EXTERNAL:ALLOW_PLAINTEXT_LISTENER"), refusal="add EXTERNAL:PLAINTEXT"),
    "volume-at-the-old-default": Setup(zookeeper(NAMED), neighbour=9092, volume="/tmp/kafka-logs"),
    "topics-from-a-variable": Setup(zookeeper("", advertised_host_name="kafka", create_topics="numbers:1:1"), neighbour=9092,
                                    step="flotilla topic describe numbers"),
    "apache-as-root": Setup(kraft(
        "IN://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093,OUT://0.0.0.0:9094", "IN://kafka:9092,OUT://127.0.0.1:9094",
        log_dirs="/var/lib/kafka/data", **ONES) | {"CLUSTER_ID": "short"},
        host=9094, neighbour=9092, volume="/var/lib/kafka/data", options=("--user=root",)),
    "apache-checked-for-the-host": Setup(kraft(TWO, LOCAL, "1@localhost:9093", **ONES), host=9092, step=VERSIONS),
    "apache-with-share-groups": Setup(kraft(
        "CONTROLLER://:29093,PLAINTEXT://:19092,OUT://:9092", "PLAINTEXT://kafka:19092,OUT://localhost:9092", "1@kafka:29093",
        share_coordinator_state_topic_replication_factor=1, share_coordinator_state_topic_min_isr=1,
        log_dirs="/tmp/kraft-combined-logs", **ONES), host=9092, neighbour=19092),
    "apache-checked-for-connect": Setup(kraft(TWO_IPV4, NAMED, num_partitions=3, **ONES), neighbour=9092, step=VERSIONS),
    "apache-in-a-pod": Setup(kraft("IN://:9092,CONTROLLER://:9093,OUT://:9094", "IN://kafka:9092,OUT://127.0.0.1:9094",
                                   "1@localhost:9093", **ONE), host=9094, neighbour=9092),
    "apache-with-a-user-interface": Setup(kraft(f"{TWO},IN://:29092", f"{LOCAL},IN://kafka:29092", "1@localhost:9093", **ONES),
                                          host=9092, neighbour=29092),
    "confluent-for-the-host": Setup(zookeeper(LOCAL, auto_create_topics_enable="true", **ONE), host=9092),
    "confluent-two-with-zookeeper": Setup(zookeeper(NAMED, offsets_topic_replication_factor=2),
                                          refusal="cannot find each other through ZooKeeper"),
    "confluent-for-connect": Setup(zookeeper(NAMED, **ONE), neighbour=9092),
    "confluent-without-cluster-id": Setup(kraft(TWO_IPV4, NAMED, **ONE), neighbour=9092),
    "confluent-first-topic": Setup(zookeeper(LOCAL, **ONE), host=9092,
                                   step=f"kafka-topics --create {SERVER} --topic first --partitions 3 --replication-factor 1"),
    "confluent-checked": Setup(zookeeper(
        "IN://kafka:29092,OUT://127.0.0.1:9092", listener_security_protocol_map="IN:PLAINTEXT,OUT:PLAINTEXT",
        auto_create_topics_enable="false", **ONE), host=9092, neighbour=29092, step=f"kafka-broker-api-versions {SERVER}"),
    "bitnami-for-the-host": Setup(kraft(TWO, LOCAL, prefix=BITNAMI, auto_create_topics_enable="true"), host=9092),
    "bitnami-only-listeners": Setup(configs(BITNAMI, listeners="PLAINTEXT://:9092", advertised_listeners=NAMED),
                                    neighbour=9092, volume="/bitnami/kafka"),
    "bitnami-node-zero": Setup(kraft(TWO, "PLAINTEXT://127.0.0.1:9092", "0@kafka:9093", prefix=BITNAMI), host=9092,
                               volume="/bitnami/kafka"),
    "bitnami-for-a-network": Setup(kraft(TWO, NAMED, prefix=BITNAMI, inter_broker_listener_name="PLAINTEXT"), neighbour=9092),
    "bitnami-fixed-address": Setup(zookeeper("PLAINTEXT://10.99.0.50:9092", prefix=BITNAMI, listeners="PLAINTEXT://:9092"),
                                   neighbour=9092, options=("--ip=10.99.0.50",)),
    "bitnami-checked": Setup(kraft(TWO, LOCAL, "0@kafka:9093", prefix=BITNAMI), host=9092, volume="/bitnami/kafka",
                             step=f"kafka-topics.sh {SERVER} --list"),
    "bitnami-in-a-workflow": Setup(configs(advertised_listeners=LOCAL), host=9092),
    "bitnami-two-networks": Setup(kraft(f"{TWO},OUT://:9094", f"{NAMED},OUT://localhost:9094", prefix=BITNAMI)
                                  | configs(enable_kraft="yes"), host=9094, neighbour=9092),
}

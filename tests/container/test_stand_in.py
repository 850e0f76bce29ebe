"""The image obeys or refuses all that users give Kafka's images: variables, files, volumes and calls of scripts."""
import json

import pytest

from engine import wait_for
from public_setups import LOCAL, SERVER, SETUPS, configs
from test_image import OPEN, READY, receive, send
from test_kafka_variables import CLUSTER_ID


def mounts(folder, files):
    for number, (place, text) in enumerate(files.items()):
        (folder / str(number)).write_text(text)
        (folder / str(number)).chmod(0o755)
        yield f"--volume={folder}/{number}:{place}:ro"


def started(engine, *options, **more):
    broker = engine.start(*options, **more)
    broker.wait_until_healthy()
    return broker


def refusal(broker):
    wait_for(lambda: not broker.inspect()["State"]["Running"] or READY in broker.logs(), "the start ends")
    assert READY not in broker.logs() and broker.wait_for_end() == 2
    return broker.logs()


def send_from_neighbour(engine, port):
    engine.podman("run", "--rm", "--network=kafka", "flotilla", "flotilla", "produce", "hello", "--value=message",
                  f"--brokers=kafka:{port}", "--timeout-ms=10000")


@pytest.mark.parametrize("name", SETUPS)
def test_a_public_setup_works_or_stops_with_the_reason(engine, tmp_path, name):
    setup = SETUPS[name]
    engine.podman("network", "create", "--subnet=10.99.0.0/24", "kafka")
    options = ["--network=kafka", "--name=kafka", *setup.options, *mounts(tmp_path, setup.files)]
    options += [f"--publish=127.0.0.1:{setup.host}:{setup.host}"] if setup.host else []
    options += [f"--volume=data:{setup.volume}"] if setup.volume else []
    if setup.refusal:
        assert setup.refusal in refusal(engine.start(*options, variables=setup.variables))
        return
    broker = started(engine, *options, variables=setup.variables)
    broker.exec("sh", "-ec", f"flotilla topic create hello; {setup.step}")
    if setup.volume:
        broker.exec("ls", f"{setup.volume}/meta")
    if setup.host:
        send(engine, f"127.0.0.1:{setup.host}", "message")
        assert receive(engine, f"127.0.0.1:{setup.host}") == "message"
    if setup.neighbour:
        send_from_neighbour(engine, setup.neighbour)


def test_one_port_of_a_trial_serves_the_host_and_other_containers(engine):
    engine.podman("network", "create", "kafka")
    broker = started(engine, "--network=kafka", "--name=kafka", "--publish=127.0.0.1:9092:9092", "--user=1000670000:0",
                     "--publish=127.0.0.1:9644:9644", variables={"FLOTILLAD_CONSOLE_OPEN_CHANGES": "true"})
    send_from_neighbour(engine, 9092)
    assert "at 127.0.0.1:9092" in engine.run("kcat", "-b", "127.0.0.1:9092", "-L")
    assert json.loads(engine.run("curl", "-fsS", "http://127.0.0.1:9644/v1/session"))["may_change"]
    assert ":::9092" in broker.exec("netstat", "-ltn")
    orphan = broker.exec("sh", "-c", "sleep 0.1 & echo $!")
    broker.wait_until(lambda: orphan not in broker.exec("ls", "/proc").split(), "the orphan is reaped")


@pytest.mark.parametrize(("place", "text", "reason"), [
    ("/mnt/shared/config/server.properties", "# a\\\r\nlisteners : PLAINTEXT://:9092,\\\r\n  SASL_SSL\\://:9093", "uses SASL_SSL"),
    ("/bitnami/kafka/config/server.properties", "ssl.key.password=hidden", "KAFKA_SSL_KEY_PASSWORD"),
    ("/mnt/shared/config/broker.properties", "listeners=SASL_SSL://:9093", "uses SASL_SSL"),
    ("/etc/kafka/server.properties", "\n$(hidden)=1", "line 2"),
    ("/etc/kafka/secrets/broker.jks", "", "broker.jks"),
    ("/docker-entrypoint-initdb.d/first.sh", "false", "first.sh has failed"),
    ("/etc/confluent/docker/ensure", "echo own check; exit 2", "own check"),
    ("/var/lib/flotilla/data/meta.properties", "", "the data of Kafka"),
])
def test_a_file_that_cannot_be_obeyed_stops_the_start(engine, tmp_path, place, text, reason):
    log = refusal(engine.start(*mounts(tmp_path, {place: text})))
    assert reason in log and "hidden" not in log


@pytest.mark.parametrize(("place", "other", "reason"), [
    ("/mnt/shared/config/broker.properties", "", "uses SASL_SSL"),
    ("/formatted.properties", "", "uses SASL_SSL"),
    ("/kafka/config/server.properties", "listeners=PLAINTEXT://:9092", "asks for TLS or SASL"),
])
def test_a_file_in_another_folder_hides_no_security(engine, tmp_path, place, other, reason):
    files = mounts(tmp_path, {place: "listeners=SASL_SSL://:9093", "/etc/kafka/kafka.properties": other})
    script = "kafka-storage format -c /formatted.properties; exec /etc/kafka/docker/run"
    assert reason in refusal(engine.start(*files, command=["bash", "-ec", script]))


def test_the_log_names_what_is_passed_over(engine, tmp_path):
    files = mounts(tmp_path, {
        "/kafka/README.md": "",
        "/opt/kafka/config/server.properties": "listener.security.protocol.map=PLAINTEXT:PLAINTEXT",
        "/opt/kafka/config/kraft/server.properties": "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL",
        "/opt/kafka/config/kraft/broker.properties": "listeners=SASL_SSL://:9093"})
    log = started(engine, "--volume=data:/kafka", *files).logs()
    for line in ("/kafka gets no data", "kraft/server.properties has no effect", "kraft/broker.properties is not read"):
        assert line in log


def test_a_folder_of_root_is_refused_with_the_user(engine, tmp_path):
    assert "chown -R 9092" in refusal(engine.start(f"--volume={tmp_path}:/var/lib/kafka/data"))


@pytest.mark.parametrize(("place", "first", "second"), [
    ("/bitnami/kafka/data", {}, {}),
    ("/kafka", configs(log_dirs="/kafka/a/b"), configs(log_dirs="/kafka/a/b")),
    ("/tmp/kraft-combined-logs", configs(log_dirs="/var/log/kafka"), {}),
    ("/var/lib/flotilla", OPEN, OPEN | configs(log_dirs="/tmp/logs", ssl="false")),
])
def test_the_next_container_finds_the_records_in_the_volume(engine, place, first, second):
    broker = started(engine, f"--volume=data:{place}", variables=first)
    broker.exec("flotilla", "produce", "hello", input="kept")
    engine.podman("stop", broker.name)
    assert started(engine, f"--volume=data:{place}", variables=second).exec("flotilla", "consume", "hello", "-e") == "kept"


@pytest.mark.parametrize("other", ["--tmpfs=/tmp", "--volume={}:/kafka:ro"])
def test_a_mount_of_another_use_does_not_get_the_data(engine, tmp_path, other):
    broker = started(engine, "--volume=data:/var/lib/flotilla", other.format(tmp_path), variables=configs(log_dirs="/tmp/kafka-logs"))
    broker.exec("ls", "/var/lib/flotilla/meta")


def test_an_own_config_keeps_its_directory_beside_an_empty_volume(engine, tmp_path):
    own = mounts(tmp_path, {"/own.yaml": "data_directory: /var/lib/flotilla/own\n"})
    broker = engine.start("--volume=data:/kafka", *own, command=["--config", "/own.yaml"])
    broker.wait_until(lambda: READY in broker.logs(), "the start")
    broker.exec("ls", "/var/lib/flotilla/own/meta")


def test_a_node_on_loopback_creates_its_topics_and_hides_their_messages(engine):
    broker = started(engine, "--publish=127.0.0.1:9644:9644", variables=configs(
        node_id=1, listeners="PLAINTEXT://127.0.0.1:9092,CONTROLLER://:9093", advertised_listeners="PLAINTEXT://localhost:19000",
        controller_listener_names="CONTROLLER", controller_quorum_voters="1@localhost:9093", create_topics="a:1:1"))
    assert broker.exec("flotilla", "topic", "list", "-q") == "a"
    assert engine.run("curl", "-so/dev/null", "-w%{http_code}", "http://127.0.0.1:9644/v1/records?topic=a") == "403"


def test_two_containers_share_a_network_and_create_topics_behind_other_ports(engine):
    for port in (9092, 9093):
        broker = started(engine, "--network=host", variables={
            "FLOTILLAD_ADMIN_LISTENER": f"127.0.0.1:1{port + 10}", "HOSTNAME_COMMAND": "echo localhost",
            **configs(port=port, advertised_port=9000, create_topics="a:2:1, b:1:1:compact")})
        listing = engine.run("kcat", "-b", f"127.0.0.1:{port}", "-L")
        assert "at localhost:9000" in listing and '"a" with 2' in listing and '"b" with 1' in listing
    broker = engine.start(variables=configs(create_topics="a:many:1"))
    broker.wait_for_end()
    assert "a:many:1 cannot be created" in broker.logs()


def test_kafkas_scripts_do_their_jobs_or_fail(engine):
    patch = (f"sed -i /ZOOKEEPER/d /etc/confluent/docker/configure; echo 'kafka-storage format -g -t {CLUSTER_ID} -c any' "
             ">>/etc/confluent/docker/ensure; exec /etc/confluent/docker/run")
    broker = started(engine, variables=configs(advertised_listeners=LOCAL), command=["bash", "-ec", patch])

    def call(line, **options):
        return broker.exec(*f"kafka-{line} {SERVER}".split(), **options)

    assert call("cluster cluster-id") == f"Cluster ID: {CLUSTER_ID}"
    assert len(broker.exec("kafka-storage", "random-uuid")) == 22
    versions = call("broker-api-versions")
    assert versions.startswith("localhost:9092 (id: 1 rack: null) -> (\n\tProduce(0): ") and "ApiVersions(18)" in versions
    broker.exec("cub", "kafka-ready", "-b", "PLAINTEXT://localhost:9092", "1", "1")
    broker.exec("cub", "kafka-ready", "-b", "localhost:9092", "2", "1", status=1)
    assert call("topics --create --topic=t --config retention.ms=999999") == "Created topic t."
    assert call("topics --create --topic t --if-not-exists") == ""
    call("console-producer --topic t --property parse.key=true --property key.separator=:", input="k:a\0b\nl:c\n")
    assert call("console-consumer --topic t --from-beginning --max-messages 1 --property print.key=true") == "k\ta\0b"
    assert call("console-consumer --topic t --from-beginning --timeout-ms 3000") == "a\0b\nc"
    assert call("console-consumer --topic t --timeout-ms 500") == ""
    call("topics --alter --topic t --partitions 2")
    assert call("topics --describe").splitlines()[:2] == [
        "Topic: t\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: retention.ms=999999",
        "\tTopic: t\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1"]
    for wrong in ("topics --create --topic t", "topics --delete", "topics --describe --topic u", "topics --list --zookeeper z",
                  "console-consumer --topic t --property print.epoch=true", "storage format -t a --add-scram b",
                  r"topics --delete --topic \t", "topics --create --topic v --partitions="):
        assert call(wrong, status=1) == ""
    assert call("topics --list") == "t"
    call("topics --delete --topic t")
    assert call("topics --list") == ""

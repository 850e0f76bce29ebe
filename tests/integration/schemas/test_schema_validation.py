"""A topic with confluent.value.schema.validation takes only ids of its subject, and back-ups bring the registry back."""
import uuid

import pytest

import mirrored
import stored_schemas
from cluster import Cluster, wait_for
from conftest import show_logs
from messages import Client, batch
from restored_loop import back_up, destroy
from share_consumer import REJECT, Queue, create_topic
from stored_schemas import INVALID_RECORD, VALIDATED, ask, delete, framed, produce, record, register
from queues.test_share_groups import KEYS
from transactional import Brokers, Producer

NOT_ENOUGH_REPLICAS = 19


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("validation"), tls=False, registry=True, transaction_topic_partitions=1)
    try:
        yield made.start()
    finally:
        show_logs(made)
        made.end()


def validated(cluster, topic, **configs):
    brokers = Brokers.of(cluster)
    create_topic(brokers, topic, configs={**VALIDATED, **configs})
    return brokers


def faults(answer):
    assert answer["error_code"] == (INVALID_RECORD if answer["record_errors"] else 0)
    return [each["batch_index"] for each in answer["record_errors"]]


@pytest.mark.parametrize("compress", [False, True])
def test_only_live_ids_of_the_subject_pass(cluster, topic_name, compress):
    def faults_of(*values, **options):
        return faults(produce(brokers, topic_name, batch(values, compress=compress, **options)))

    brokers = validated(cluster, topic_name)
    subject = f"{topic_name}-value"
    foreign = register(cluster, "other-value", record("Foreign"))
    assert faults_of(framed(foreign), None, "text") == [0, 2]
    ids = []
    for version in range(10):  # an id passes at once, although the leader has just listed the subject
        ids.append(register(cluster, subject, record("Own", doc=f"{topic_name} {version}")))
        assert faults_of(*map(framed, ids), None) == []
    guid = uuid.UUID(ask(cluster, "GET", f"/subjects/{subject}/versions/1")["guid"])
    assert faults_of("text", headers={"__value_schema_id": b"\1" + guid.bytes}) == []
    assert faults_of(framed(ids[0]), headers={"__value_schema_id": b"\1" + bytes(16)}) == [0]
    delete(cluster, f"{subject}/versions/1")
    assert faults_of(framed(foreign), framed(ids[0]), framed(ids[1])) == [0, 1]
    assert {each.value for each in brokers.records(topic_name)} == {*map(framed, ids), None, b"text"}
    assert f"schema validation has refused a batch for topic {topic_name}" in cluster.all_logs()


def test_batches_keep_their_order_behind_one_that_waits(cluster, topic_name):
    brokers = validated(cluster, topic_name)
    assert faults(produce(brokers, topic_name, batch([None]))) == []
    number = register(cluster, f"{topic_name}-value", record("Ordered"))
    values = [None if place % 2 else framed(number, bytes([place])) for place in range(20)]
    with Client(brokers.port_of((topic_name, 0))) as client:
        client.send(b"".join(client.encode("produce", 9, acks=-1, timeout_ms=60000, topic_data=[
            {"name": topic_name, "partition_data": [{"index": 0, "records": batch([value])}]}]) for value in values))
        answers = [client.take("produce", 9)["responses"][0]["partition_responses"][0] for _ in values]
    offsets = [answer["base_offset"] for answer in answers if answer["error_code"] == 0]  # a leader may change
    assert offsets == sorted(offsets)
    assert INVALID_RECORD not in {answer["error_code"] for answer in answers}


def test_a_transaction_is_validated(cluster, topic_name):
    brokers = validated(cluster, topic_name)
    value = framed(register(cluster, f"{topic_name}-value", record("Paid")))
    producer = Producer(brokers, topic_name, protocol=2).init()
    producer.send(topic_name, [value])
    assert producer.produce(topic_name, [framed(10**6)])["error_code"] == INVALID_RECORD
    producer.commit()
    wait_for(lambda: [each.value for each in brokers.records(topic_name)] == [value], "the committed record")


@pytest.mark.parametrize("compress", [False, True])
def test_a_delay_topic_demands_the_subjects_of_its_targets(cluster, topic_name, compress):
    soon, later, strict = (f"{topic_name}.{suffix}" for suffix in ("soon", "later", "strict"))
    brokers = validated(cluster, topic_name)
    create_topic(brokers, soon, configs={"delay.target": topic_name})
    create_topic(brokers, later, configs={"delay.target": soon})
    validated(cluster, strict, **{"delay.target": topic_name})
    right = framed(register(cluster, f"{topic_name}-value", record("Due")))
    own = framed(register(cluster, f"{strict}-value", record("Own")))
    for topic in (soon, later):
        assert faults(produce(brokers, topic, batch(["text", right, own], compress=compress))) == [0, 2]
        assert faults(produce(brokers, topic, batch([right], compress=compress))) == []
    assert faults(produce(brokers, strict, batch([right, own], compress=compress))) == [0, 1]
    wait_for(lambda: [each.value for each in brokers.records(topic_name)] == [right] * 2, "the delayed records")


def test_dead_letters_reach_no_validated_target_but_the_topic_of_their_jobs(make_cluster):
    cluster = make_cluster(size=1, registry=True, **KEYS).start()
    brokers = Brokers.of(cluster)
    validated(cluster, "orders")
    for target in "orders", "jobs":
        create_topic(brokers, f"dlq.{target}", configs={"delay.target": target, "errors.deadletterqueue.group.enable": "true"})
    queue = Queue(brokers, "jobs", errors_deadletterqueue_topic_name="dlq.orders")
    queue.send(1)
    cluster.tool("topic", "configure", "jobs", "confluent.value.schema.validation=true")
    worker = queue.worker()
    assert worker.take() == [(0, 0, 1)]
    worker.acknowledge((0, 0, REJECT))
    cluster.brokers[1].wait_for_log("it forwards to another topic that validates schemas")
    queue.configure(errors_deadletterqueue_topic_name="dlq.jobs")
    wait_for(lambda: brokers.read("jobs") == ["job 0"] * 2, "the retry")
    assert brokers.read("orders") == []


def test_the_brokers_own_appends_are_not_validated(cluster):
    brokers = Brokers.of(cluster)
    create_topic(brokers, "later", configs={"delay.target": "due"})
    assert faults(produce(brokers, "later", batch(["forwarded"]))) == []
    validated(cluster, "due")
    wait_for(lambda: brokers.read("due") == ["forwarded"], "the record from before the target")
    mirrored.create(brokers, "copy", VALIDATED)
    mirrored.append(brokers, "copy", mirrored.plain(0, "copied"))
    assert brokers.read("copy") == ["copied"]


def test_another_strategy_is_refused_by_name(cluster):
    config = "confluent.value.subject.name.strategy=io.confluent.kafka.serializers.subject."
    refused = cluster.tool("topic", "create", "by-record", "--config", config + "RecordNameStrategy", check=False)
    assert refused.returncode == 1
    assert "TopicNameStrategy" in refused.stderr
    cluster.create_topic("by-topic", config=config + "TopicNameStrategy")


def test_producers_retry_while_the_cluster_has_no_registry(make_cluster):
    cluster = make_cluster(size=1).start()
    cluster.create_topic("_schemas")  # of another registry
    brokers = validated(cluster, "orders")
    assert faults(produce(brokers, "orders", batch([None]))) == []
    answer = Client(cluster.brokers[1].kafka_port).produce("orders", batch([framed(1)]))
    assert (answer["error_code"], answer["record_errors"]) == (NOT_ENOUGH_REPLICAS, [])
    cluster.brokers[1].wait_for_log("schema validation cannot read subject orders-value: A client has created")


# ---- Back-ups ----

def test_a_restore_brings_back_the_registry_with_its_ids(make_cluster, tmp_path):
    def restore(cluster, *options, check=True):
        return cluster.tool("backup", "restore", "--from", url, *options, check=check)

    url = f"file://{tmp_path}/archive"
    old = make_cluster(size=1, registry=True, archive_url=url).start()
    stored_schemas.fill(old, "kept", 1)
    back_up(old)
    destroy(old)

    used = make_cluster(size=1, registry=True).start()
    register(used, "own", record("Own"))
    refused = restore(used, check=False)
    assert (refused.returncode, "schemas: " in refused.stderr) == (1, True), refused.stderr
    restore(used, "--topic", "kept.valid", "--as", "renamed")
    assert faults(produce(Brokers.of(used), "renamed", batch(["text"]))) == []
    assert ask(used, "GET", "/subjects") == ["own"]

    new = make_cluster(size=3, tls=False, registry=True).start()
    assert restore(new, "--replication-factor", 4, check=False).returncode == 1  # ends after the schemas
    restore(new)
    stored_schemas.check(new.kill_and_restart(), "kept", 1)
    stored_schemas.check_next_id(new, layers=1)

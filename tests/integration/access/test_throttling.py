"""Exceeds quotas. A delay is only checked against the least time that it must take, so load cannot fail a test."""
import contextlib
import select
import struct
import time

import confluent_kafka
import pytest

from cluster import PATIENCE_SECONDS, Cluster, wait_for
from messages import batch
from protocol import frame, string
from secured import SASL_WITHOUT_TLS, SaslClient, secure
from records.test_pitfalls import FILLED, advertised

WINDOW_SECONDS = 10
THROTTLING_QUOTA_EXCEEDED, TOPIC_ALREADY_EXISTS = 89, 36


class NamedClient(SaslClient):
    """A client with a client id of its own."""

    def __init__(self, port, client_id):
        super().__init__(port)
        self.name = client_id

    def encode(self, name, version, **fields):
        data = super().encode(name, version, **fields)
        (length,) = struct.unpack_from(">h", data, 12)
        return frame(data[4:12] + string(self.name) + data[14 + length:])


@pytest.fixture(scope="module")
def single(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("throttling"), size=1, tls=False, shards=2, offsets_topic_partitions=1)
    try:
        secure(cluster, open={}, sasl=SASL_WITHOUT_TLS).start().create_topic("work")
        yield cluster
    finally:
        cluster.end()


@pytest.fixture
def broker(single):
    return single.brokers[1]


@contextlib.contextmanager
def quota(broker, entity, key, value):
    def alter(**operation):
        parts = [{"entity_type": kind, "entity_name": name} for kind, name in entity.items()]
        answer = admin.ask("alter_client_quotas", 1, entries=[{"entity": parts, "ops": [{"key": key, **operation}]}])
        assert answer["entries"][0]["error_code"] == 0, answer

    with NamedClient(broker.kafka_port, "operator") as admin:
        alter(value=value)
        try:
            yield
        finally:
            alter(remove=True)


def producing(size, acks=-1):
    return {"acks": acks, "timeout_ms": 60000,
            "topic_data": [{"name": "work", "partition_data": [{"index": 0, "records": batch([bytes(size)])}]}]}


def delay_of_produce(broker, client_id, size, user=None):
    """Produces by a new connection, which may belong to any shard."""
    with NamedClient(broker.listener_ports["sasl" if user else "open"], client_id) as client:
        if user:
            client.log_in(user, "password-of-" + user)
        answer = client.ask("produce", 9, **producing(size))
        assert answer["responses"][0]["partition_responses"][0]["error_code"] == 0
        return answer["throttle_time_ms"]


def test_a_quota_holds_for_all_connections_until_it_is_removed(broker):
    with quota(broker, {"client-id": "greedy"}, "producer_byte_rate", 100):
        assert 190000 < delay_of_produce(broker, "greedy", 20000) < 192000
        assert all(delay_of_produce(broker, "greedy", 1) > 0 for _ in range(16))
        assert delay_of_produce(broker, "modest", 20000) == 0
    assert delay_of_produce(broker, "greedy", 20000) == 0
    assert broker.metric("flotilla_quota_throttled_requests_total", 'quota="produce"') >= 17


def test_each_user_has_the_default_quota_under_all_client_ids(broker):
    with SaslClient(broker.kafka_port) as admin:
        for user in "ann", "bob":
            admin.set_password(user, "password-of-" + user)
    with quota(broker, {"user": None}, "producer_byte_rate", 100), \
            quota(broker, {"user": "ann", "client-id": "bulk"}, "producer_byte_rate", 1000000):
        assert delay_of_produce(broker, "first", 20000, "ann") > 0
        assert delay_of_produce(broker, None, 1, "ann") > 0
        assert delay_of_produce(broker, "bulk", 20000, "ann") == 0
        assert delay_of_produce(broker, "first", 1, "bob") == 0


@pytest.mark.parametrize("acks", [0, 1])
def test_a_producer_that_ignores_its_delay_is_muted(broker, topic_name, acks):
    with quota(broker, {"client-id": topic_name}, "producer_byte_rate", 1000), \
            NamedClient(broker.kafka_port, topic_name) as client:
        requests = client.encode("produce", 9, **producing(10500, acks)) + client.encode("api_versions", 0)
        begun = time.monotonic()
        client.send(requests)
        if acks:
            assert client.take("produce", 9)["throttle_time_ms"] > 500
        client.take("api_versions", 0)
        assert time.monotonic() - begun > 0.5


def test_a_muted_producer_that_leaves_loses_nothing(broker):
    def end_offset():
        answer = other.ask("list_offsets", 1, replica_id=-1, topics=[
            {"name": "work", "partitions": [{"partition_index": 0, "timestamp": -1}]}])
        return answer["topics"][0]["partitions"][0]["offset"]

    with quota(broker, {"client-id": "hasty"}, "producer_byte_rate", 1000), SaslClient(broker.kafka_port) as other:
        last = other.produce("work", batch(["x"]))["base_offset"]
        with NamedClient(broker.kafka_port, "hasty") as client:
            client.send(b"".join(client.encode("produce", 9, **producing(size, 0)) for size in (10100, 1, 1)))
        wait_for(lambda: end_offset() == last + 4, "the three batches")


def test_a_throttled_fetch_is_empty_and_its_session_loses_nothing(single, broker, topic_name):
    single.create_topic(topic_name)
    topics = [{"topic": topic_name, "partitions": [{"partition": 0, "partition_max_bytes": 1 << 20}]}]
    with NamedClient(broker.kafka_port, "reader") as client, NamedClient(broker.kafka_port, "reader") as other:
        session = client.ask("fetch", 12, session_epoch=0, topics=topics)["session_id"]
        records = batch([bytes(13000)])
        for _ in range(2):
            assert client.produce(topic_name, records)["error_code"] == 0
        with quota(broker, {"client-id": "reader"}, "consumer_byte_rate", 1000):
            begun = time.monotonic()
            answer = other.ask("fetch", 12, session_epoch=-1, topics=topics)
            assert len(answer["responses"][0]["partitions"][0]["records"]) == len(records)
            assert answer["throttle_time_ms"] > 3000
            answer = client.ask("fetch", 12, session_id=session, session_epoch=1)
            assert answer["throttle_time_ms"] > 0
            assert answer["responses"] == [] or time.monotonic() - begun > 3
            answer = client.ask("fetch", 12, session_id=session, session_epoch=2)
            assert time.monotonic() - begun > 3
            assert len(answer["responses"][0]["partitions"][0]["records"]) == len(records)


def test_every_response_with_the_field_tells_the_delay(broker):
    with NamedClient(broker.kafka_port, "operator") as client:
        offered = [(name, version) for name, version in advertised(client)
                   if not name.startswith("sasl") and (name != "produce" or version >= 3)]
    delays = {}
    with quota(broker, {"client-id": "busy"}, "request_percentage", 1e-9):
        for name, version in offered:
            fields = {"acks": 1, **FILLED.get(name, {})} if name == "produce" else FILLED.get(name, {})
            with NamedClient(broker.kafka_port, "busy") as client:
                begun = time.monotonic()
                answer = client.ask(name, version, **fields)
                if "throttle_time_ms" in answer and time.monotonic() - begun < 0.9:  # else the delay has passed
                    delays[name, version] = answer["throttle_time_ms"]
    assert len(delays) > 100
    assert {key: delay for key, delay in delays.items() if not 0 < delay <= 1000} == {}


def test_a_forwarded_response_tells_the_delay(shared_cluster, topic_name):
    def is_delayed():
        with NamedClient(follower.kafka_port, topic_name) as client:
            return client.ask("create_topics", 7)["throttle_time_ms"] > 0

    controller = shared_cluster.controller()
    follower = next(broker for broker in shared_cluster.brokers.values() if broker is not controller)
    with quota(follower, {"client-id": topic_name}, "request_percentage", 1e-9):
        wait_for(is_delayed, "a delay in the controller's response")


def mutate(broker, client_id, api, version, name, count=1, **fields):
    """Creates, extends or deletes a topic by a new connection. Returns the error and the delay."""
    topics = {"create_topics": {"topics": [{"name": name, "num_partitions": count, "replication_factor": 1}]},
              "create_partitions": {"topics": [{"name": name, "count": count, "assignments": None}]},
              "delete_topics": {"topic_names": [name], "topics": [{"name": name}]}}[api]
    with NamedClient(broker.kafka_port, client_id) as client:
        answer = client.ask(api, version, timeout_ms=0, **topics, **fields)
    (result,) = answer.get("topics") or answer.get("results") or answer["responses"]
    return result["error_code"], answer["throttle_time_ms"]


def test_each_mutation_costs_its_partitions_and_only_new_versions_are_refused(broker, topic_name):
    def expect(api, version, error, partitions, name=topic_name, **fields):
        """A partition costs 25 seconds, of which 11 are saved up."""
        answer = mutate(broker, topic_name, api, version, name, **fields)
        owed_ms = partitions * 25000 - 11000
        assert answer[0] == error
        assert owed_ms - (time.monotonic() - begun) * 1000 - 1000 <= answer[1] <= owed_ms

    with quota(broker, {"client-id": topic_name}, "controller_mutation_rate", 0.04):
        begun = time.monotonic()
        assert mutate(broker, topic_name, "create_topics", 6, topic_name, 4, validate_only=True) == (0, 0)
        assert mutate(broker, topic_name, "create_topics", 6, "work") == (TOPIC_ALREADY_EXISTS, 0)
        assert mutate(broker, topic_name, "create_topics", 6, topic_name, 4) == (0, 0)
        assert mutate(broker, topic_name, "create_partitions", 3, topic_name, 5, validate_only=True) == (0, 0)
        expect("create_topics", 6, THROTTLING_QUOTA_EXCEEDED, 4, topic_name + "2")
        expect("create_partitions", 3, THROTTLING_QUOTA_EXCEEDED, 4, count=5)
        expect("delete_topics", 5, THROTTLING_QUOTA_EXCEEDED, 4)
        expect("create_topics", 5, 0, 5, topic_name + "2", count=-1)
        expect("create_partitions", 2, 0, 6, count=5)
        expect("delete_topics", 4, 0, 11)
    assert mutate(broker, topic_name, "delete_topics", 6, topic_name + "2") == (0, 0)


def test_the_mutation_rate_is_one_account_through_all_brokers_and_mutes_there(shared_cluster, topic_name):
    controller = shared_cluster.controller()
    follower = next(broker for broker in shared_cluster.brokers.values() if broker is not controller)
    with quota(follower, {"client-id": topic_name}, "controller_mutation_rate", 0.001):
        assert mutate(follower, topic_name, "create_topics", 7, topic_name) == (0, 0)
        for broker in shared_cluster.brokers.values():
            assert mutate(broker, topic_name, "delete_topics", 6, topic_name) == (THROTTLING_QUOTA_EXCEEDED, 300000)
            assert broker.metric("flotilla_quota_throttled_requests_total", 'quota="mutation"') >= 1
        with NamedClient(follower.kafka_port, topic_name) as client:
            assert client.ask("delete_topics", 4, topic_names=[topic_name])["throttle_time_ms"] == 300000
            client.post("api_versions", 0)
            assert not select.select([client.socket], [], [], 0.3)[0]


def test_an_address_above_its_rate_gets_no_connection(broker):
    def is_served():
        with contextlib.suppress(EOFError, ConnectionError), NamedClient(broker.kafka_port, "caller") as client:
            return client.ask("api_versions", 0)["error_code"] == 0
        return False

    with quota(broker, {"ip": "127.0.0.1"}, "connection_creation_rate", 1):
        begun = time.monotonic()
        served = sum(is_served() for _ in range(60))
        assert WINDOW_SECONDS <= served <= WINDOW_SECONDS + 1 + time.monotonic() - begun
        assert broker.metric("flotilla_quota_connections_refused_total") == 60 - served
        wait_for(is_served, "the next second's connection")


def test_real_clients_are_slowed_and_lose_nothing(single, broker, topic_name):
    single.create_topic(topic_name)
    values = [b"%01000d" % number for number in range(1200)]  # 12 seconds of the quota
    read = []
    config = {"bootstrap.servers": broker.kafka, "client.id": "real"}
    with quota(broker, {"client-id": "real"}, "producer_byte_rate", 100000), \
            quota(broker, {"client-id": "real"}, "consumer_byte_rate", 100000):
        begun = time.monotonic()
        producer = confluent_kafka.Producer({**config, "batch.size": 50000})
        for value in values:
            producer.produce(topic_name, value)
        assert producer.flush(PATIENCE_SECONDS) == 0
        assert time.monotonic() - begun > 1.5

        begun = time.monotonic()
        with contextlib.closing(confluent_kafka.Consumer({
                **config, "group.id": topic_name, "enable.auto.commit": False,
                "max.partition.fetch.bytes": 50000})) as consumer:
            consumer.assign([confluent_kafka.TopicPartition(topic_name, 0, 0)])
            wait_for(lambda: read.extend(consumer.consume(1200, 0.1)) or len(read) >= len(values), "all records")
            assert time.monotonic() - begun > 1.5
    assert [message.value() for message in read] == values

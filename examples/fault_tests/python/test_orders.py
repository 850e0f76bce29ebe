"""Tests a producer against a broker that fails on command.

    pip install -r requirements.txt && pytest
"""
from collections.abc import Iterator

import pytest
import requests
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from testcontainers.kafka import KafkaContainer

ADMIN_PORT = 9644


def send_order(servers: str, topic: str, order: str) -> None:
    """The code under test.  Without enable.idempotence, a lost response would store the order twice."""
    errors = []
    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True})
    producer.produce(topic, order, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if errors[0] is not None:
        raise KafkaException(errors[0])


@pytest.fixture(scope="session")
def flotilla() -> Iterator[KafkaContainer]:
    container = KafkaContainer("flotilla:latest").with_env("FLOTILLAD_FAULT_INJECTION", "true").with_exposed_ports(ADMIN_PORT)
    with container:
        yield container


@pytest.fixture
def faults(flotilla: KafkaContainer) -> Iterator[str]:
    """The address of the rules, which are removed after each test."""
    url = f"http://{flotilla.get_container_host_ip()}:{flotilla.get_exposed_port(ADMIN_PORT)}/v1/faults"
    yield url
    requests.delete(url).raise_for_status()


def count_records(servers: str, topic: str) -> int:
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "counter"})
    start, end = consumer.get_watermark_offsets(TopicPartition(topic, 0))
    consumer.close()
    return end - start


def test_an_order_is_stored_once_although_its_response_is_lost(flotilla: KafkaContainer, faults: str) -> None:
    rule = {"name": "lost", "api": "Produce", "topic": "orders", "count": 1, "lose_response": True}
    requests.post(faults, json=rule).raise_for_status()

    send_order(flotilla.get_bootstrap_server(), "orders", "one bicycle")

    requests.get(faults, params={"name": "lost", "hits": 1}).raise_for_status()  # the fault has happened
    assert count_records(flotilla.get_bootstrap_server(), "orders") == 1


def test_a_refused_order_is_reported(flotilla: KafkaContainer, faults: str) -> None:
    requests.post(faults, json={"api": "Produce", "topic": "refused", "error": "TOPIC_AUTHORIZATION_FAILED"}).raise_for_status()

    with pytest.raises(KafkaException) as failure:
        send_order(flotilla.get_bootstrap_server(), "refused", "one bicycle")

    assert failure.value.args[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
    assert count_records(flotilla.get_bootstrap_server(), "refused") == 0

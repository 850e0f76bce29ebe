"""Starts the image with Testcontainers for Python, sends a message, and prints what a consumer group reads.

usage: round_trip.py default|kraft MESSAGE
"""
import sys

from confluent_kafka import Consumer, Producer
from testcontainers.community.kafka import KafkaContainer

mode, message = sys.argv[1:]
container = KafkaContainer("flotilla-kraft:8.0.0").with_kraft() if mode == "kraft" else KafkaContainer("flotilla:latest")
with container as kafka:
    settings = {"bootstrap.servers": kafka.get_bootstrap_server()}
    producer = Producer(settings)
    producer.produce("hello", message)
    assert producer.flush(60) == 0
    consumer = Consumer(settings | {"group.id": "readers", "auto.offset.reset": "earliest"})
    consumer.subscribe(["hello"])
    print(consumer.poll(60).value().decode())
    consumer.close()

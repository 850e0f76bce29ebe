"""The round trip of security.py with confluent-kafka: secured.py SETTINGS TOPIC WORD."""
import pathlib
import sys

from confluent_kafka import Consumer, KafkaException, Producer

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "report"))
from report import read_settings  # noqa: E402


def check(error, _message=None):
    if error:
        raise KafkaException(error)


def round_trip(path, topic, word):
    settings = {**read_settings(path), "error_cb": check}
    producer = Producer(settings)
    producer.produce(topic, word, on_delivery=check)
    while len(producer):
        producer.poll(0.1)
    consumer = Consumer({**settings, "group.id": word, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while (message := consumer.poll()).value() != word.encode():
        check(message.error())
    consumer.close()
    print("read", word)


if __name__ == "__main__":
    round_trip(*sys.argv[1:])

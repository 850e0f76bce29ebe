"""The round trip of security.py with kafka-python: secured.py SETTINGS TOPIC WORD."""
import logging
import pathlib
import sys

from kafka import KafkaConsumer, KafkaProducer
from kafka.net.sasl.oauth import AbstractTokenProvider

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "report"))
from report import read_settings  # noqa: E402


class Token(AbstractTokenProvider):
    def __init__(self, text):
        self.text = text

    def token(self):
        return self.text


def round_trip(path, topic, word):
    given = read_settings(path)
    settings = {
        "bootstrap_servers": given["bootstrap"].split(","), "security_protocol": given["protocol"],
        "ssl_cafile": given["ca"], "ssl_certfile": given.get("certificate"), "ssl_keyfile": given.get("key"),
        "sasl_mechanism": given.get("mechanism"), "sasl_plain_username": given.get("user"),
        "sasl_plain_password": given.get("password"), "sasl_oauth_token_provider": Token(given.get("token")),
        "bootstrap_timeout_ms": 5000}
    producer = KafkaProducer(**settings)
    producer.send(topic, word.encode()).get()
    producer.close()
    consumer = KafkaConsumer(topic, group_id=word, auto_offset_reset="earliest", **settings)
    while next(consumer).value != word.encode():
        pass
    consumer.close()
    print("read", word)


if __name__ == "__main__":
    logging.basicConfig(level=logging.ERROR)
    round_trip(*sys.argv[1:])

"""The round trip of security.py with aiokafka: secured.py SETTINGS TOPIC WORD."""
import asyncio
import pathlib
import ssl
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.abc import AbstractTokenProvider
from aiokafka.helpers import create_ssl_context

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "report"))
from report import read_settings  # noqa: E402


class Token(AbstractTokenProvider):
    def __init__(self, text):
        self.text = text

    async def token(self):
        return self.text


async def round_trip(path, topic, word):
    given = read_settings(path)
    settings = {
        "bootstrap_servers": given["bootstrap"], "security_protocol": given["protocol"],
        "ssl_context": create_ssl_context(cafile=given["ca"], certfile=given.get("certificate"),
                                          keyfile=given.get("key")),
        "sasl_mechanism": given.get("mechanism", "PLAIN"), "sasl_plain_username": given.get("user"),
        "sasl_plain_password": given.get("password"), "sasl_oauth_token_provider": Token(given.get("token"))}
    if "tls_1_2" in given:
        settings["ssl_context"].maximum_version = ssl.TLSVersion.TLSv1_2
    async with AIOKafkaProducer(**settings) as producer:
        await producer.send_and_wait(topic, word.encode())
    async with AIOKafkaConsumer(topic, group_id=word, auto_offset_reset="earliest", **settings) as consumer:
        while (await consumer.getone()).value != word.encode():
            pass
    print("read", word)


if __name__ == "__main__":
    asyncio.run(round_trip(*sys.argv[1:]))

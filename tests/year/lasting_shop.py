"""Runs the shop of tests/integration/shop.py all year. Its clients log in, and recover from the errors that real clients recover from."""
import collections
import contextlib
import http.client
import time

import shop_checker
from application import Application
from cluster import wait_for
from confluent_kafka import Consumer
from secured import SaslClient
from shop import BILLING, TOPICS, WORKERS, Schemas, Shop
from transactional import INVALID_PRODUCER_ID_MAPPING, RETRIABLE, BrokerError, Brokers, succeed

USER = "shop"
TIERED = ("orders", "invoices")
KAFKA_STORAGE_ERROR, FENCED_LEADER_EPOCH, INVALID_RECORD_STATE, SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH = 56, 74, 121, 122, 123
WORKER_ERRORS = RETRIABLE | {KAFKA_STORAGE_ERROR, FENCED_LEADER_EPOCH, INVALID_RECORD_STATE, SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH}
TIMEOUT_SECONDS = HEARTBEAT_SECONDS = 5
ORDERS_PER_SCHEMA = 200


class SecuredBrokers(Brokers):
    address_field = "host"

    def __init__(self, fleet):
        super().__init__((broker.address for broker in fleet.brokers.values()), RETRIABLE | {KAFKA_STORAGE_ERROR}, TIMEOUT_SECONDS)
        self.tls, self.password = fleet.tls(), fleet.password(USER)

    def connect(self, host):
        return SaslClient(9093, self.tls, self.timeout, host=host).log_in(USER, self.password)


class RecoveringShop(Shop):
    may_expire = False  # the clock of ages is advanced, so the coordinator may forget the transactional id

    def connect(self, fleet):
        brokers = SecuredBrokers(fleet)
        answer = brokers.ask(("orders", 0), "init_producer_id", 4, transactional_id=None)
        succeed(answer["error_code"])
        self.identity, self.sequences = (answer["producer_id"], answer["producer_epoch"]), collections.Counter()
        self.evolves_at = self.beats_at = 0
        return brokers, Schemas(fleet.registry(USER))

    def send(self, topic, number, partition=0):
        place = super().send(topic, number, partition, producer=(*self.identity, self.sequences[topic, partition]))
        self.sequences[topic, partition] += 1
        return place

    def evolve(self):
        def has_registered():
            with contextlib.suppress(OSError, http.client.HTTPException):
                Shop.evolve(self)
                return True

        if len(self.orders) >= self.evolves_at:
            self.evolves_at = len(self.orders) + ORDERS_PER_SCHEMA
            wait_for(has_registered, "the registry")

    def bill(self):
        try:
            super().bill()
        except BrokerError as error:
            if not self.may_expire or error.code != INVALID_PRODUCER_ID_MAPPING:
                raise
            self.start_billing()

    def work(self):
        try:
            if self.worker is None:
                self.start_worker()
            if time.monotonic() > self.beats_at:
                self.beats_at = time.monotonic() + HEARTBEAT_SECONDS
                self.beat(0)
            super().work()
        except (OSError, EOFError, BrokerError) as error:
            if isinstance(error, BrokerError) and error.code not in WORKER_ERRORS:
                raise
            self.worker = None


class LastingShop(Application):
    pause_seconds = 0.2

    def __init__(self, fleet):
        super().__init__(fleet)
        fleet.create_user(USER, *(f"read,write --topic {topic}" for topic in TOPICS), f"read --group {BILLING}", f"read --group {WORKERS}",
                          f"write --transactional-id {BILLING}")
        self.shop = RecoveringShop(seed=1)
        self.shop.found(fleet)
        for topic in TOPICS:
            sizes = ["segment.bytes=50000", "local.retention.bytes=100000"] if topic in TIERED else ["segment.bytes=1GiB"]
            fleet.tool("topic", "configure", topic, "retention.ms=-1", *sizes)
        fleet.tool("topic", "configure", "accounts", "segment.ms=60000")
        found = self.shop.brokers.ask(("orders", 0), "metadata", 12, topics=[{"name": topic} for topic in TIERED])
        self.tiered_ids = {bytes(topic["topic_id"]).hex() for topic in found["topics"]}
        # Billing fetches without a member, and the offsets of a group without members would expire.
        self.member = Consumer(self.librdkafka(USER) | {"group.id": BILLING, "enable.auto.commit": False})
        self.member.subscribe(["orders"])

    def step(self):
        self.shop.step()
        self.member.consume(100, 0)
        self.results = len(self.shop.reminded)

    def audit(self, losable=()):
        """Demands every order since the first day, with all its results."""
        with self.paused():
            self.shop.finish()
            topics = shop_checker.read(self.fleet, self.fleet.registry(USER))
            assert shop_checker.check(topics, self.shop.orders, losable) == []

    def stop(self):
        super().stop()
        self.member.close()

"""Runs a small shop on three brokers, and takes the pictures of docs/pictures."""
import itertools
import json
import math
import pathlib
import random
import threading
import time

import confluent_kafka
import pytest
from cluster import PATIENCE_SECONDS, wait_for
from registry_api import Registry, record
from secured import secure
from selenium.webdriver.common.keys import Keys
from admin.test_admin_port import basic
from test_console import commit, consumer, log_in
from admin.test_console_routes import guard_admin_ports, produce
from admin.test_console_schemas import avro, framed
from admin.test_console_workbench import acl, change

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "docs" / "pictures"
TOPICS = {"clicks": (36, 180), "orders": (24, 2), "payments": (24, 20), "stock": (16, 40)}  # partitions, rate a tick
TICK_SECONDS = 0.1
HISTORY_SAMPLES = 14


def trade(cluster, is_closed):
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 200})
    options = {"enable.auto.commit": True, "auto.commit.interval.ms": 500, "auto.offset.reset": "earliest"}
    numbers = itertools.count(48_200)
    with consumer(cluster, "billing", **options) as billing, consumer(cluster, "analytics", **options) as analytics:
        billing.subscribe(["orders", "payments"])
        analytics.subscribe(["clicks"])
        while not is_closed.wait(TICK_SECONDS):
            tide = 1 + 0.3 * math.sin(time.monotonic() / 7)
            for topic, (_, rate) in TOPICS.items():
                for _ in range(round(rate * tide)):
                    order = {"order": next(numbers), "item": random.choice(["anchor", "compass", "lantern", "rope"]),
                             "total": random.randrange(500, 30000) / 100, "paid": random.random() < 0.8}
                    producer.produce(topic, json.dumps(order), f"customer-{random.randrange(1000, 9999)}",
                                     headers={"source": "checkout"})
            producer.poll(0)
            billing.consume(1000, 0)
            analytics.consume(170, 0)


@pytest.fixture
def shop(make_cluster):
    cluster = make_cluster(tls=False, cluster_name="shop", offsets_topic_partitions=24,
                           console_open_changes="true").start()
    for name, (partitions, _) in TOPICS.items():
        cluster.create_topic(name, partitions)
    commit(cluster, "warehouse", "stock", 0)
    is_closed = threading.Event()
    thread = threading.Thread(target=trade, args=(cluster, is_closed))
    thread.start()
    yield cluster
    is_closed.set()
    thread.join()


def take(browser, name, scheme="light", width=1200, height=None):
    browser.look(scheme, width)
    browser.look(scheme, width, height or browser.run("return document.body.offsetHeight"), scale=1.5)
    assert browser.driver.save_screenshot(str(FOLDER / f"console-{name}.png"))
    browser.look()


def test_pictures(browser, shop):
    broker = shop.brokers[1]
    browser.open(broker, "fleet", "Broker 3")
    wait_for(lambda: time.sleep(1) or len(broker.status("/v1/history")["times_ms"]) >= HISTORY_SAMPLES, "history", 180)
    take(browser, "fleet")
    browser.open(broker, "groups", "analytics")
    take(browser, "groups")
    browser.open(broker, "topics?name=orders", "customer-")
    browser.run("document.querySelector('details:nth-child(3) summary').click()")
    browser.sees("Headers")
    take(browser, "messages", height=850)
    browser.open(broker, "fleet", "Broker 3")
    shop.brokers[3].kill()
    wait_for(lambda: sum(browser.dots(".colour2, .critical")) == 0, "new leaders")
    browser.sees("too few replicas")
    take(browser, "failover", "dark")


def test_pictures_of_a_topic(browser, make_cluster):
    cluster = make_cluster(size=1, tls=False, cluster_name="shop", console_open_changes="true").start()
    cluster.create_topic("payments", 6, config="retention.ms=30d")
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": "checkout-2"})
    producer.init_transactions(PATIENCE_SECONDS)
    for turn, end in enumerate([producer.commit_transaction, producer.abort_transaction, producer.commit_transaction, None]):
        producer.begin_transaction()
        for number in range(800 * turn, 800 * turn + 800) if end else [2504]:
            payment = {"payment": 70_000 + number, "total": random.randrange(500, 30000) / 100, "currency": "EUR"}
            producer.produce("payments", json.dumps(payment), f"customer-{4000 + number % 500}",
                             timestamp=int(time.time() * 1000) - 200 * (2600 - number))
        assert producer.flush(PATIENCE_SECONDS) == 0
        if end:
            end(PATIENCE_SECONDS)
    browser.open(cluster.brokers[1], "topics?name=payments", "customer-")
    browser.click("Key")
    browser.find("[type=search]").send_keys("customer-4004", Keys.ENTER)
    browser.sees("in the whole topic")
    browser.sees("checkout-2")
    take(browser, "search", height=930)
    browser.click("Configs")
    browser.sees("retention.ms")
    take(browser, "configs", height=520)


def test_pictures_of_schemas(browser, make_cluster):
    cluster = make_cluster(size=1, tls=False, cluster_name="shop", registry=True).start()
    broker = cluster.brokers[1]
    cluster.create_topic("orders", 6)
    Registry(broker).register("orders-value", record("Order", number="int", item="string"))
    order = Registry(broker).register("orders-value", record("Order", number="long", item="string", currency=("string", "EUR")))
    produce(cluster, "orders", [{"key": f"customer-{4000 + 37 * n}", "value": framed(order, avro(48_200 + n, item, "EUR"))}
                                for n, item in enumerate(["anchor", "compass", "lantern", "rope"] * 3)])
    browser.open(broker, "topics?name=orders", "customer-")
    browser.find("details:nth-child(2) summary").click()
    browser.sees("Show raw")
    take(browser, "decoded", height=800)
    browser.open(broker, "schemas?name=orders-value", "Changes from version 1")
    take(browser, "schemas", height=800)


def test_pictures_of_access(browser, make_cluster):
    broker = guard_admin_ports(secure(make_cluster(size=1, cluster_name="shop", authorization="true"))).brokers[1]
    for rule in [acl("analytics", "Read", "clicks"), acl("billing", "Read", "billing", "Group"),
                 acl("billing", "Read", "pay") | {"pattern": "Prefixed"}, acl("checkout", "Write", "orders"),
                 acl("checkout", "Write", "orders") | {"permission": "Deny", "host": "10.9.0.0/16"},
                 acl("prometheus", "Describe", "kafka-cluster", "Cluster")]:
        change(broker, "acls", rule, basic())
    log_in(browser, broker, "access?tab=acls")
    browser.sees("prometheus")
    take(browser, "access", "dark")

"""An application that uses schemas, transactions, compaction, a tier, a delay topic and a queue with dead letters.

    orders --billing--> invoices, accounts, reminders.later --brokers--> reminders --workers--> letters or dlq.reminders

Billing writes its results and its commit in one transaction. The shop runs in small steps on the caller's thread, and keeps
no position of its own, so it can go on in another cluster. Both groups begin at the end of a log for which they have no
offset, as Java's clients do. shop_checker.py judges the topics."""
import json
import random
import struct

from cluster import wait_for
from messages import Reader, batch, sized, varint
from registry_api import Registry, record
from share_consumer import ACCEPT, REJECT, RELEASE, Queue
from transactional import GROUP, Brokers, Producer, decode, first_error, nullable_bytes, signed, succeed, visible

# A cluster also needs an archive_url.
BROKER_KEYS = {"registry": True, "offsets_topic_partitions": 1, "transaction_topic_partitions": 1, "share_topic_partitions": 1,
               "compaction_check_ms": 200, "retention_check_ms": 200, "group_share_session_timeout_ms": 600000,
               "group_share_record_lock_duration_ms": 60000}
PARTITIONS, DELAY_MS_MAX = 2, 1000
NOT_LEADER_OR_FOLLOWER = 6
BILLING, WORKERS = "billing", "reminders"
TIERED = "remote.storage.enable=true,local.retention.bytes=1,segment.bytes=4000"
TOPICS = {"orders": (PARTITIONS, f"{TIERED},confluent.value.schema.validation=true"),
          "invoices": (PARTITIONS, TIERED),
          "accounts": (1, "cleanup.policy=compact,segment.bytes=4000,min.cleanable.dirty.ratio=0"),
          "reminders": (1, None),
          "reminders.later": (1, "delay.target=reminders"),
          "letters": (1, None),
          "dlq.reminders": (1, "errors.deadletterqueue.group.enable=true")}


# ---- Orders: the number decides everything ----

def customer_of(number):
    return number // 4


def closes_account(number):
    return number % 12 == 11


def is_hopeless(number):
    return number % 7 == 3


def content_of(number):
    return {"number": number, "cents": 1000 + 37 * number, "note": f"order {number} " * 30}


class Schemas:
    """Writes and reads Avro by the registry of a cluster. A record has a field that only its own schema names."""

    def __init__(self, registry):
        self.registry = registry
        self.fields = {}  # by id

    def evolve(self, version, chance):
        fields = {"number": "long", "cents": "long", "note": "string", f"v{version}": ("long", 0)}
        self.version, self.names = version, chance.sample(list(fields), len(fields))
        self.id = self.registry.register("orders-value", record("Order", **{name: fields[name] for name in self.names}))

    def encode(self, content):
        values = (content.get(name, self.version) for name in self.names)
        return struct.pack(">bi", 0, self.id) + b"".join(sized(each) if isinstance(each, str) else varint(each) for each in values)

    def decode(self, value):
        """Returns None if the registry has no schema under the record's id, or another one."""
        number, reader = int.from_bytes(value[1:5], "big"), Reader(value[5:])
        try:
            if number not in self.fields:
                self.fields[number] = json.loads(self.registry.ask("GET", f"/schemas/ids/{number}")[1]["schema"])["fields"]
            content = {field["name"]: signed(reader) if field["type"] == "long" else nullable_bytes(reader).decode()
                       for field in self.fields[number]}
        except (LookupError, ValueError, AttributeError, AssertionError):
            return None
        (name,) = content.keys() - content_of(0).keys()
        return content if name == f"v{content.pop(name)}" else None


class Shop:
    def __init__(self, seed):
        self.chance = random.Random(seed)
        self.orders = []  # the partition and offset that each has got
        self.version = 0  # of the schema
        self.last_order = None  # while the shop finishes
        self.reminded = set()  # numbers that a worker has seen

    # ---- Clusters ----

    def found(self, cluster):
        """Creates the topics and groups, and begins to run."""
        for topic, (partitions, config) in TOPICS.items():
            cluster.create_topic(topic, partitions, config=config)
        cluster.tool("queue", "configure", WORKERS, "errors.deadletterqueue.topic.name=dlq.reminders",
                     "errors.deadletterqueue.copy.record.enable=true")
        cluster.tool("queue", "reset", WORKERS, "--topic", "reminders", "--to", 0)
        cluster.tool("group", "reset-offsets", BILLING, "--topic", "orders", "--to", 0)
        self.start(cluster)

    def connect(self, cluster):
        return Brokers.of(cluster), Schemas(Registry(cluster.brokers[1]))

    def start(self, cluster):
        """Drops all clients, as a crash does, and starts new ones."""
        self.cluster = cluster
        self.brokers, self.schemas = self.connect(cluster)
        self.evolve()
        self.start_billing()
        self.start_worker()

    def start_billing(self):
        self.producer = Producer(self.brokers, BILLING, protocol=self.chance.choice((1, 2))).init()
        self.positions = [self.find_position(partition) for partition in range(PARTITIONS)]
        self.transaction = iter(())

    def start_worker(self):
        self.worker = Queue.existing(self.brokers, WORKERS).worker()
        wait_for(lambda: self.beat(0)["assignment"]["topic_partitions"], "the worker's assignment")
        self.jobs = []  # (record, delivery count) that the worker holds

    def stop(self):
        """Ends the transaction and leaves the queue. Unfinished work stays in all topics."""
        list(self.transaction)
        succeed(self.worker.acknowledge(share_session_epoch=-1))
        self.beat(-1)

    def find_position(self, partition):
        wait_for(lambda: self.brokers.group_offset(BILLING, "orders", partition) is not None, "a stable commit")
        offset = self.brokers.group_offset(BILLING, "orders", partition)
        return offset if offset >= 0 else self.brokers.end_offset("orders", partition)

    def beat(self, epoch):
        answer = self.brokers.ask((GROUP, WORKERS), "share_group_heartbeat", 1, group_id=WORKERS, member_id=self.worker.member,
                                  member_epoch=epoch, subscribed_topic_names=["reminders"])
        succeed(answer["error_code"])
        return answer

    # ---- Steps ----

    def send(self, topic, number, partition=0, **options):
        records = batch([self.schemas.encode(content_of(number))], key=b"%d" % number, compress=self.chance.random() < 0.2, **options)
        answer = self.brokers.ask((topic, partition), "produce", 9, acks=-1, timeout_ms=60000, topic_data=[
            {"name": topic, "partition_data": [{"index": partition, "records": records}]}])
        succeed(first_error(answer))
        return partition, answer["responses"][0]["partition_responses"][0]["base_offset"]

    def evolve(self):
        self.version += 1
        self.schemas.evolve(self.version, self.chance)

    def order(self):
        number = len(self.orders)
        self.orders.append(self.send("orders", number, customer_of(number) % PARTITIONS))

    def transact(self, partition):
        """Bills some orders, and yields True between the requests. An aborted transaction has wrong amounts."""
        fetched = self.brokers.fetch("orders", partition, self.positions[partition])
        succeed(fetched["error_code"])
        orders = visible(fetched)[:self.chance.randint(1, 8)]
        commits = self.chance.random() < 0.85
        for order in orders:
            number = int(order.key)
            value = self.schemas.encode(content_of(number) | ({} if commits else {"cents": -1}))
            delay_ms = DELAY_MS_MAX if number == self.last_order else self.chance.randrange(DELAY_MS_MAX)
            self.producer.send("invoices", [value], partition, key=order.key)
            self.producer.send("accounts", [None if closes_account(number) else value], key=b"%d" % customer_of(number))
            self.producer.send("reminders.later", [value], key=order.key, headers={"deliver-after": f"{delay_ms}ms"})
            yield True
        if orders:
            self.producer.send_offset(BILLING, "orders", orders[-1].offset + 1, partition)
            yield True
            succeed(self.producer.try_end(commits))
            if commits:
                self.positions[partition] = orders[-1].offset + 1

    def bill(self):
        if not next(self.transaction, False):
            self.transaction = self.transact(self.chance.randrange(PARTITIONS))

    def take_jobs(self):
        for fetched in self.worker.fetch(max_records=5, max_wait_ms=10):
            if fetched["error_code"] == NOT_LEADER_OR_FOLLOWER:
                self.start_worker()
            records = {each.offset: each for found in decode(fetched["records"] or b"") for each in found.records}
            self.jobs += [(records[offset], taken["delivery_count"]) for taken in fetched["acquired_records"]
                          for offset in range(taken["first_offset"], taken["last_offset"] + 1)]
        self.chance.shuffle(self.jobs)

    def work(self):
        if not self.jobs:
            self.take_jobs()
            return
        job, delivery_count = self.jobs.pop()
        number = int(job.key)
        verdict = REJECT if is_hopeless(number) else RELEASE if delivery_count == 1 and self.chance.random() < 0.2 else ACCEPT
        if verdict == ACCEPT:
            self.send("letters", number)
        succeed(self.worker.acknowledge((job.offset, job.offset, verdict)))
        self.reminded.add(number)

    # ---- Running ----

    def step(self, takes_orders=True):
        for act in self.chance.choices((self.bill, self.work, self.order, self.evolve), (20, 15, 8 * takes_orders, takes_orders / 2), k=4):
            act()

    def run_until(self, condition, what, takes_orders=True):
        wait_for(lambda: self.step(takes_orders) or condition(), what)

    def run(self, orders):
        count = len(self.orders) + orders
        self.run_until(lambda: len(self.orders) >= count, f"{orders} orders")

    def queue_start(self):
        answer = self.brokers.ask((GROUP, WORKERS), "describe_share_group_offsets", 0, groups=[{"group_id": WORKERS, "topics": None}])
        return answer["groups"][0]["topics"][0]["partitions"][0]["start_offset"]

    def finish(self):
        """Runs until the cluster offers no more work. A last order has the longest delay, so its reminder comes last."""
        ends = [self.brokers.end_offset("orders", partition) for partition in range(PARTITIONS)]
        self.run_until(lambda: self.positions == ends, "the end of the orders", takes_orders=False)
        self.last_order = len(self.orders)
        self.order()
        self.run_until(lambda: self.last_order in self.reminded and self.queue_start() == self.brokers.end_offset("reminders"),
                       "the end of the queue", takes_orders=False)
        for place in (("accounts", 0), *(("invoices", partition) for partition in range(PARTITIONS))):
            wait_for(lambda place=place: self.brokers.end_offset(*place) == self.brokers.end_offset(*place, committed=False),
                     f"the last marker in {place}")

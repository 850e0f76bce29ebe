"""Speaks ShareFetch and ShareAcknowledge by the raw protocol, so that a test decides every step. Leaders do not ask
for membership, so a worker here joins no group."""
import collections
import gzip
import threading
import uuid

from cluster import wait_for
from messages import Reader, batch
from transactional import Brokers, first_error, nullable_bytes, signed, succeed

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
GROUP_RESOURCE = 32


class Queue:
    """A topic and a share group of the same name. Unless a test says otherwise, a released job comes again at once."""

    def __init__(self, brokers, name, partitions=1, **configs):
        self.brokers, self.name, self.partitions = brokers, name, partitions
        self.id = create_topic(brokers, name, partitions)
        self.configure(**{"share_auto_offset_reset": "earliest", "share_retry_backoff_ms": 0, **configs})

    @classmethod
    def existing(cls, brokers, name):
        """Returns the queue of a topic with one partition that exists already."""
        queue = cls.__new__(cls)
        queue.brokers, queue.name, queue.partitions = brokers, name, 1
        queue.id = brokers.ask((name, 0), "metadata", 12, topics=[{"name": name}])["topics"][0]["topic_id"]
        return queue

    def configure(self, **configs):
        """Returns when every live broker has the configs, as metadata writes do."""
        succeed(first_error(self.brokers.ask((self.name, 0), "incremental_alter_configs", 1, resources=[
            {"resource_type": GROUP_RESOURCE, "resource_name": self.name,
             "configs": [{"name": key.replace("_", "."), "value": str(value)} for key, value in configs.items()]}])))

    def send(self, records, partition=0):
        """Appends a batch, or makes one of so many records."""
        records = batch([f"job {i}" for i in range(records)]) if isinstance(records, int) else records
        succeed(first_error(self.brokers.ask((self.name, partition), "produce", 9, acks=-1, timeout_ms=10000, topic_data=[
            {"name": self.name, "partition_data": [{"index": partition, "records": records}]}])))

    def worker(self):
        return Worker(self, self.brokers.port_of((self.name, 0)))


def create_topic(brokers, name, partitions=1, configs=None):
    """Returns the id of a new topic."""
    made = brokers.ask_port(brokers.ports[0], "create_topics", 7, timeout_ms=20000, topics=[
        {"name": name, "num_partitions": partitions, "replication_factor": -1,
         "configs": [{"name": key, "value": value} for key, value in (configs or {}).items()]}])
    succeed(first_error(made))
    return made["topics"][0]["topic_id"]


class Worker:
    """One share session. An acknowledgement is (first offset, last offset, type or list of types)."""

    def __init__(self, queue, port):
        self.queue, self.client, self.epoch, self.member = queue, queue.brokers.connect(port), 0, str(uuid.uuid4())

    def topics(self, acknowledgements):
        batches = [{"first_offset": first, "last_offset": last, "acknowledge_types": types if isinstance(types, list) else [types]}
                   for first, last, types in acknowledgements]
        return [{"topic_id": self.queue.id, "partitions": [
            {"partition_index": index, "acknowledgement_batches": [] if index else batches} for index in range(self.queue.partitions)]}]

    def ask(self, name, version=2, **fields):
        answer = self.client.ask(name, version, **{"group_id": self.queue.name, "member_id": self.member,
                                                   "share_session_epoch": self.epoch, **fields})
        self.epoch += answer["error_code"] == 0
        return answer

    def fetch(self, *acknowledgements, **fields):
        """Returns the partitions of one answer."""
        answer = self.ask("share_fetch", topics=self.topics(acknowledgements), **{"max_records": 500, "min_bytes": 1, **fields})
        succeed(answer["error_code"])
        return [each for topic in answer["responses"] for each in topic["partitions"]]

    def take(self, **fields):
        """Waits for records, and returns (first offset, last offset, delivery count) of each range."""
        return wait_for(lambda: ranges(self.fetch(max_wait_ms=500, **fields)), "records to acquire")

    def take_offsets(self, count):
        """Waits for so many records, and returns (offset, delivery count) of each. A fetch may end with a segment."""
        taken = []
        while len(taken) < count:
            taken += [(offset, attempt) for first, last, attempt in self.take() for offset in range(first, last + 1)]
        return taken

    def acknowledge(self, *acknowledgements, **fields):
        """Returns the error."""
        return first_error(self.ask("share_acknowledge", topics=self.topics(acknowledgements), **fields))


class SteadyWorker:
    """Accepts the records of a queue with one partition until stopped, through restarts of brokers. Releases every tenth
    record at its first attempt."""

    def __init__(self, cluster, name):
        self.queue = Queue.existing(Brokers.of(cluster), name)
        self.errors = collections.Counter()
        self.taken = set()  # offsets that were to be accepted; the answer may have been lost
        self.accepted = set()  # offsets whose acceptance was answered
        self.came_again = set()
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run)
        cluster.loads.append(self)
        self.thread.start()

    def work(self, worker):
        """Takes and acknowledges records once, and returns the error."""
        answer = worker.ask("share_fetch", topics=worker.topics([]), max_records=500, min_bytes=1, max_wait_ms=100)
        acknowledgements = []
        for first, last, attempt in ranges(each for topic in answer["responses"] for each in topic["partitions"]):
            offsets = range(first, last + 1)
            self.came_again |= self.accepted.intersection(offsets)
            acknowledgements.append((first, last, [RELEASE if (offset % 10, attempt) == (0, 1) else ACCEPT for offset in offsets]))
        accepting = {first + i for first, _, types in acknowledgements for i, kind in enumerate(types) if kind == ACCEPT}
        self.taken |= accepting
        error = first_error(answer) or (worker.acknowledge(*acknowledgements) if acknowledgements else 0)
        self.accepted |= set() if error else accepting
        return error

    def run(self):
        worker = None
        while not self.stopping.wait(0.01):
            try:
                worker = worker or Worker(self.queue, self.queue.brokers.look_up((self.queue.name, 0)) or self.queue.brokers.ports[0])
                error = self.work(worker)
            except (OSError, EOFError):
                error = "connection"
            if error:
                self.errors[error] += 1
                worker = None

    def abandon(self):
        self.stopping.set()
        self.thread.join()


def ranges(partitions):
    return [(each["first_offset"], each["last_offset"], each["delivery_count"])
            for partition in partitions for each in partition["acquired_records"]]


def letters(data):
    """Returns (key, value, headers) of the records in batches that are plain or in gzip."""
    found, batches = [], Reader(data)
    while batches.at < len(data):
        head = batches.raw(61)
        body = batches.raw(int.from_bytes(head[8:12], "big") - 49)
        reader = Reader(gzip.decompress(body) if head[22] & 7 else body)
        for _ in range(int.from_bytes(head[57:], "big")):
            record = Reader(nullable_bytes(reader)[1:])
            signed(record), signed(record)
            found.append((nullable_bytes(record), nullable_bytes(record),
                          {nullable_bytes(record).decode(): nullable_bytes(record).decode() for _ in range(signed(record))}))
    return found

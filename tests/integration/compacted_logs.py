"""Makes compacted logs of every shape in which empty batches follow one another, for tests and for `make interop`."""
import collections
import time

from cluster import wait_for
from messages import batch
from transactional import Brokers, Producer, first_error, succeed

BROKER_CONFIG = {"compaction_check_ms": 50, "transaction_topic_partitions": 1}
SEGMENT_MS = 100
KEYS = "axxxxxbyyyyyyyc"  # of the batches; the newest x and y follow runs of replaced ones


class CompactedLog:
    """Writes a topic with one partition and one replica. Each name in SHAPES is a method."""
    SHAPES = ("plain", "idempotent", "producers", "terms", "interleaved", "aborted")

    def __init__(self, cluster, topic):
        self.cluster = cluster
        self.topic = topic
        self.brokers = Brokers.of(cluster)
        self.newest = {}  # key -> value, in the order of the log
        self.sequences = collections.Counter()  # producer id -> next sequence
        self.count = 0
        configs = {"cleanup.policy": "compact", "segment.ms": SEGMENT_MS, "min.cleanable.dirty.ratio": 0}
        succeed(first_error(self.brokers.ask_port(self.brokers.ports[0], "create_topics", 4, timeout_ms=60000, topics=[
            {"name": topic, "num_partitions": 1, "replication_factor": 1,
             "configs": [{"name": name, "value": str(value)} for name, value in configs.items()]}])))

    def next_value(self, key, stays=True):
        self.count += 1
        value = f"{key}{self.count}"
        if stays:
            self.newest.pop(key, None)
            self.newest[key] = value
        return value

    def write(self, key, producer_id=-1):
        producer = (producer_id, 0, self.sequences[producer_id]) if producer_id >= 0 else (-1, -1, -1)
        self.sequences[producer_id] += 1
        records = batch([self.next_value(key)], key=key.encode(), producer=producer)
        succeed(first_error(self.brokers.ask((self.topic, 0), "produce", 9, acks=-1, timeout_ms=60000, topic_data=[
            {"name": self.topic, "partition_data": [{"index": 0, "records": records}]}])))

    def new_producer_id(self):
        answer = self.brokers.ask((self.topic, 0), "init_producer_id", 1, transactional_id=None)
        succeed(answer["error_code"])
        return answer["producer_id"]

    def plain(self):
        for key in KEYS:
            self.write(key)

    def idempotent(self):
        producer_id = self.new_producer_id()
        for key in KEYS:
            self.write(key, producer_id)

    def producers(self):
        for key in KEYS:
            self.write(key, self.new_producer_id())

    def terms(self):
        for number, keys in enumerate(("axx", "xx", "xxb")):
            if number > 0:
                self.cluster.kill_and_restart()
            for key in keys:
                self.write(key)

    def transactions(self, *outcomes):
        """Two rounds, in each of which all producers write in turn before they end their transactions."""
        producers = [(Producer(self.brokers, f"{self.topic}-{number}").init(), commits)
                     for number, commits in enumerate(outcomes)]
        for keys in ("axxb", "xxyy"):
            for key in keys:
                for producer, commits in producers:
                    producer.send(self.topic, [self.next_value(key, commits)], key=key.encode())
            for producer, commits in producers:
                succeed(producer.try_end(commits))
        self.brokers.read_settled(self.topic)

    def interleaved(self):
        self.transactions(True, True, True)

    def aborted(self):
        self.transactions(False, True, False)

    def make(self, shape):
        """Returns the values that are left after the compaction, in their order."""
        getattr(self, shape)()
        time.sleep(2 * SEGMENT_MS / 1000)
        self.write("end")  # closes the segment
        values = list(self.newest.values())
        wait_for(lambda: self.brokers.read(self.topic, committed=False) == values, f"{self.topic} is compacted")
        return values

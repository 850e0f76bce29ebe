"""Sends acknowledged load to one partition and checks that all of it is stored, in order and once."""
import threading

import confluent_kafka

from cluster import PATIENCE_SECONDS, wait_for


class Load:
    """An idempotent producer that sends ascending numbers to one partition until stopped, padded to a number of
    digits."""

    def __init__(self, cluster, topic, partition=0, digits=1):
        self.digits = digits
        self.topic = topic
        self.partition = partition
        self.acknowledged = []
        self.failed = []
        self.stopping = threading.Event()
        self.is_abandoned = False
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": cluster.bootstrap, "acks": "all", "enable.idempotence": True,
            "linger.ms": 1, "message.timeout.ms": int(PATIENCE_SECONDS * 1000),
            "socket.timeout.ms": 5000, "reconnect.backoff.max.ms": 200, "retry.backoff.ms": 20,
            "topic.metadata.refresh.interval.ms": 1000, "log_level": 0})
        cluster.loads.append(self)
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def on_delivery(self, error, message):
        if error is None:
            self.acknowledged.append((message.offset(), int(message.value())))
        else:
            self.failed.append((str(error), int(message.value())))

    def run(self):
        """Sends five messages every 4 ms, with at most 200 unanswered. librdkafka 2.0 spins while a batch waits
        behind five requests, so the messages wait here instead."""
        number, due, burst_ends = 0, 0, []
        while not self.stopping.wait(0.004):
            self.producer.poll(0)
            answered = len(self.acknowledged) + len(self.failed)
            due = min(due + 5, answered + 200)
            burst_ends = [end for end in burst_ends if end > answered]
            if number < due and len(burst_ends) < 5:
                for value in range(number, due):
                    self.producer.produce(self.topic, str(value).zfill(self.digits).encode(), partition=self.partition,
                                          on_delivery=self.on_delivery)
                number = due
                burst_ends.append(due)
        if self.is_abandoned:
            self.producer.purge()
        self.producer.flush(PATIENCE_SECONDS)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def count(self):
        return len(self.acknowledged)

    def wait_for_progress(self, amount=200):
        target = self.count() + amount
        wait_for(lambda: self.count() >= target, f"{amount} more acknowledgements")

    def stop(self):
        self.stopping.set()
        self.thread.join()

    def abandon(self):
        """Ends the producer with its cluster. Otherwise it would ask the next test's brokers for its topic once a
        second, if they get the same ports, and so create the topic there."""
        self.is_abandoned = True
        self.stop()
        self.producer = None


def produce(cluster, topic, values, partitions=1, **options):
    """Sends the values to the partitions in turn and checks that all are acknowledged."""
    errors = []
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, **options})
    for number, value in enumerate(values):
        producer.produce(topic, value, partition=number % partitions, on_delivery=lambda error, _: errors.append(error))
        producer.poll(0)
    assert producer.flush(PATIENCE_SECONDS) == 0
    assert not any(errors), errors


def numbers(first, count):
    """Returns count messages, numbered from first on."""
    return [str(number) for number in range(first, first + count)]


def read_all(cluster, topic, partition=0):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "unused",
                                         "enable.auto.commit": False, "enable.partition.eof": True,
                                         "log_level": 0})
    where = confluent_kafka.TopicPartition(topic, partition, confluent_kafka.OFFSET_BEGINNING)
    consumer.assign([where])
    found = []
    while True:
        message = consumer.poll(PATIENCE_SECONDS)
        assert message is not None, "the consumer is stuck"
        if message.error():
            if message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                break
            continue
        found.append((message.offset(), int(message.value())))
    consumer.close()
    return found


def fetch_offsets(consumer, partitions, timeout=20):
    """Returns the group's commits. librdkafka passes on the retriable NOT_COORDINATOR of a fail-over, so ask again."""
    def answer():
        try:
            return [consumer.committed(partitions, timeout=timeout)]
        except confluent_kafka.KafkaException as refusal:
            if refusal.args[0].code() != confluent_kafka.KafkaError.NOT_COORDINATOR:
                raise
            return None

    return wait_for(answer, "a coordinator that answers OffsetFetch")[0]


def check(cluster, load):
    assert not load.failed
    assert load.acknowledged
    found = read_all(cluster, load.topic, load.partition)
    assert [offset for offset, _ in found] == list(range(len(found))), "offsets are dense from 0"
    values = [value for _, value in found]
    assert values == sorted(set(values)), "in order, once"
    stored = dict(found)
    known = set(values)
    for offset, value in load.acknowledged:
        # librdkafka reports no offset if the acknowledgement of a later message proves that this one is stored.
        is_stored = value in known if offset is None else stored.get(offset) == value
        assert is_stored, f"acknowledged {value} at {offset}, of {len(found)} found, {found[:2]}"

"""The producers and consumers of tests/interop/outage.py with the librdkafka of confluent-kafka."""
import ctypes
import os
import sys
import threading
import time

from confluent_kafka import Consumer, Producer, cimpl


def tell(name, error, message):
    outcome = f"error {error}" if error else f"{message.partition()} {message.offset() or 0}"
    os.write(1, f"{name} {outcome}\n".encode())  # one write, so that the lines of threads do not mix


def produce(name, topic, partitions, config):
    producer = Producer(config)
    while True:
        for partition in range(partitions):
            producer.produce(topic, b"", partition=partition, on_delivery=lambda error, sent: tell(name, error, sent))
        time.sleep(0.2)
        producer.poll(0)


def consume(name, topic, _partitions, config):
    consumer = Consumer(config)
    consumer.subscribe([topic])
    while True:
        message = consumer.poll()
        tell(name, message.error(), message)


def print_defaults():
    """Asks librdkafka itself, because the binding has no call for this."""
    library = ctypes.CDLL(cimpl.__file__)
    for kind in ("conf", "topic_conf"):
        new, dump = library[f"rd_kafka_{kind}_new"], library[f"rd_kafka_{kind}_dump"]
        new.restype, dump.restype = ctypes.c_void_p, ctypes.POINTER(ctypes.c_char_p)
        count = ctypes.c_size_t()
        words = dump(ctypes.c_void_p(new()), ctypes.byref(count))
        for place in range(0, count.value, 2):
            print(words[place].decode(), "=", words[place + 1].decode())


def serve():
    for line in sys.stdin:
        role, name, topic, partitions, *settings = line.split()
        config = {"client.id": name} | dict(setting.split("=") for setting in settings)
        threading.Thread(target=produce if role == "producer" else consume, args=(name, topic, int(partitions), config),
                         daemon=True).start()


if __name__ == "__main__":
    if sys.argv[1:]:
        print_defaults()
    else:
        serve()

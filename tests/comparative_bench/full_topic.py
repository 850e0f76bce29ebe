"""A topic in the state that lasts: retention deletes as much as producers write, and a consumer reads all of it."""
import concurrent.futures
import contextlib
import time
from collections.abc import Callable, Iterator

from ceiling import random_batch
from cluster import wait_for
from repeater import EARLIEST, LATEST, PRODUCE_VERSION, Repeater
from systems import PATIENCE_SECONDS, Answer, KafkaSpeaker, LoadError
from tail import Tail
from traffic import durable_bytes
from volume import Volume

FILL_BATCHES = 40  # in a segment
NEVER_MS = 10**14


class FullTopic:
    """Each partition keeps one to two segments."""

    def __init__(self, system: KafkaSpeaker, name: str, partitions: int, segment_bytes: int) -> None:
        """Returns when retention has deleted in each partition. The last segments are filled to different heights, so
        that the partitions roll and delete one after the other."""
        self.system, self.name, self.partitions = system, name, partitions
        system.topic_configs = {"segment.bytes": str(segment_bytes), "retention.bytes": str(segment_bytes),
                                "segment.ms": str(NEVER_MS), "retention.ms": "-1"}
        system.create(name, partitions)
        self.client = client = Repeater(system, name, partitions, random_batch(segment_bytes // FILL_BATCHES - 200, 1))
        system.measure(client.produce_command(PATIENCE_SECONDS, 2 * segment_bytes * partitions, 1, 2))
        client.remove_requests()
        goals = [2 * FILL_BATCHES + 1 + index * FILL_BATCHES // partitions for index in range(partitions)]
        ends = client.offsets(LATEST)
        for own in client.led.values():
            for step in range(3 * FILL_BATCHES):
                if short := [index for index in own if ends[index] + step < goals[index]]:
                    client.ask(short, "produce", PRODUCE_VERSION, client.produce_fields(short))
        wait_for(lambda: all(client.offsets(EARLIEST).values()), f"retention on {system.name}", PATIENCE_SECONDS)

    def produce(self, seconds: int, flags: dict[str, object]) -> Answer:
        return self.system.load("produce", {"topic": self.name, "partitions": self.partitions, "seconds": seconds, **flags})

    def repeat(self, seconds: int, batch: bytes, connections: int) -> Answer:
        self.client.batch = batch
        try:
            return self.system.measure(self.client.produce_command(seconds, 0, connections))
        finally:
            self.client.remove_requests()

    @contextlib.contextmanager
    def consumed(self) -> Iterator[Answer]:
        """Reads all that is written meanwhile. The result then has the "bytes" of the batches,
        and "has_deleted" for retention."""
        firsts, begins = self.client.offsets(EARLIEST), self.client.offsets(LATEST)
        tails = {port: Tail(self.name, {index: begins[index] for index in own}) for port, own in self.client.led.items()}
        result: Answer = {}
        ends: dict[int, int] = {}
        with concurrent.futures.ThreadPoolExecutor(len(tails)) as pool:
            try:
                readers = [pool.submit(tail.follow, port) for port, tail in tails.items()]
                yield result
                ends = self.client.offsets(LATEST)
            finally:
                for tail in tails.values():
                    tail.ends = ends
        for reader in readers:
            reader.result()
        result.update(bytes=sum(tail.batch_bytes for tail in tails.values()),
                      has_deleted=self.client.offsets(EARLIEST) != firsts)


def measure(volume: Volume, topics: list[FullTopic], load: Callable[[], Answer]) -> Answer:
    """Runs a load between two syncs of the volume. The second sync counts among the "seconds": a system must not gain by
    leaving its writes for later. Adds the device's "traffic", the acknowledged "bytes" and their "durable_rate"."""
    system = topics[0].system
    with contextlib.ExitStack() as stack:
        reads = [stack.enter_context(topic.consumed()) for topic in topics]
        before, begin = volume.synced_traffic(), time.monotonic()
        answer = load()
        loaded = time.monotonic()
        traffic, end = volume.synced_traffic().since(before), time.monotonic()
    if not all(read["bytes"] for read in reads):
        raise LoadError(f"the consumer of {system.name} read nothing")
    if not all(read["has_deleted"] for read in reads):
        raise LoadError(f"the retention of {system.name} deleted nothing during the load")
    if volume.cap and not volume.cap.has_held(traffic, end - begin):
        raise LoadError(f"{volume.cap} did not hold for {system.name}: {traffic} in {end - begin:.2f} s")
    seconds, size = answer["seconds"] + end - loaded, sum(read["bytes"] for read in reads)
    if volume.cap:
        answer["usage"].disk = volume.cap.share(traffic, seconds)
    return {**answer, "seconds": seconds, "traffic": traffic, "bytes": size,
            "durable_rate": durable_bytes(size, system.size, traffic) / seconds}

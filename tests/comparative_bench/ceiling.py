"""The rows of the brokers' own ceiling. Their client repeats prepared requests, and leaves the cores to the brokers."""
import json
import random

import lz4.frame
import messages
from contest import Bench, Load, Topic, with_flushing, with_partitions
from repeater import Repeater
from systems import Answer, System

HEAD_BYTES, CHECKED_FROM = 61, 21  # of a batch
LZ4 = 3


def random_batch(size: int, count: int) -> bytes:
    chance = random.Random(1)
    return bytes(messages.batch([chance.randbytes(size) for _ in range(count)]))


def lz4_batch(values: list[bytes]) -> bytes:
    plain = messages.batch(values)
    checked = (LZ4.to_bytes(2) + plain[CHECKED_FROM + 2:HEAD_BYTES]
               + lz4.frame.compress(plain[HEAD_BYTES:], store_size=False, block_linked=False))
    rest = plain[12:17] + messages.crc32c(checked).to_bytes(4) + checked
    return bytes(plain[:8] + len(rest).to_bytes(4) + rest)


def page_views(count: int) -> list[bytes]:
    chance = random.Random(1)
    return [json.dumps({"id": chance.getrandbits(48), "user": f"user-{chance.randrange(10**5)}", "kind": "page_view",
                        "path": f"/shop/items/{chance.randrange(5000)}", "agent": "Mozilla/5.0 (X11; Linux x86_64)",
                        "price": chance.randrange(10**4) / 100}).encode() for _ in range(count)]


def repeater_of(system: System, topic: Topic, batch: bytes) -> Repeater:
    return Repeater(system, topic["topic"], topic["partitions"], batch)


def writer(bench: Bench, batch: bytes, connections: int = 2, depth: int = 5) -> Load:
    return lambda system, topic: repeater_of(system, topic, batch).produce(bench.seconds, connections, depth)


def writes(bench: Bench, systems: list[System], work: str, partitions: int, load: Load) -> None:
    for system, answer in bench.contest(with_flushing(with_partitions(systems)), partitions, load):
        bench.note_throughput(work, system, answer)
        if "amplification" in answer:
            bench.note(work, "bytes to disk for a byte of a replica", system.name, answer["amplification"])
        for stage, seconds in answer["stages"].items():
            bench.note(work, f"mean ms in the stage {stage}", system.name, seconds * 1000)


def reads(bench: Bench, systems: list[System], work: str, discards: bool) -> None:
    def load(system: System, topic: Topic) -> Answer:
        repeater = repeater_of(system, topic, batch)
        repeater.produce(0.5)
        return repeater.fetch(bench.seconds, discards=discards)

    batch = random_batch(1024, 120)
    for system, answer in bench.contest(with_partitions(systems), 12, load):
        bench.note_throughput(work, system, answer)


def ceiling_100b(bench: Bench, systems: list[System]) -> None:
    writes(bench, systems, "ceiling, 100 B in 16 KB batches", 12, writer(bench, random_batch(100, 150)))


def ceiling_lz4(bench: Bench, systems: list[System]) -> None:
    writes(bench, systems, "ceiling, JSON in lz4 batches", 12, writer(bench, lz4_batch(page_views(400))))


def ceiling_producers(bench: Bench, systems: list[System]) -> None:
    writes(bench, systems, "ceiling, 600 producers of single records", 3, writer(bench, random_batch(100, 1), 200, 1))


def ceiling_1kib(bench: Bench, systems: list[System]) -> None:
    writes(bench, systems, "ceiling, 1 KiB in 120 KB batches", 12, writer(bench, random_batch(1024, 120)))


def ceiling_small_batches(bench: Bench, systems: list[System]) -> None:
    writes(bench, systems, "ceiling, 100 B in 1 KB batches", 12, writer(bench, random_batch(100, 10)))


def ceiling_partitions(bench: Bench, systems: list[System]) -> None:
    writes(bench, systems, "ceiling, 1 KB batches to 1,002 partitions", 1002, writer(bench, random_batch(100, 10)))


def ceiling_reads(bench: Bench, systems: list[System]) -> None:
    reads(bench, systems, "ceiling, reads of 1 KiB from memory", discards=False)


def ceiling_reads_uncopied(bench: Bench, systems: list[System]) -> None:
    """The client leaves the bytes in the kernel. Copying them costs a local client about as much as the brokers spend."""
    reads(bench, systems, "ceiling, reads that the client does not copy", discards=True)


ROWS = [ceiling_100b, ceiling_lz4, ceiling_producers, ceiling_1kib, ceiling_small_batches, ceiling_reads,
        ceiling_reads_uncopied, ceiling_partitions]

"""A consumer that follows the ends of one broker's partitions. It receives all bytes, but reads only the heads of batches."""
import socket
import struct
import time

PARTITION_BYTES, RESPONSE_BYTES = 4 << 20, 50 << 20
FETCH_KEY, FETCH_VERSION = 1, 4
WAIT_MS = 100
PERIOD_SECONDS = 0.01  # more fetches would take the cores from the brokers
PATIENCE_SECONDS = 60
PARTITION_HEAD = struct.Struct(">ih16x4xi")  # index, error, bytes of records; the list of aborted transactions is empty
BATCH_HEAD = struct.Struct(">qi11xi")  # base offset, length, last offset delta
UNCOUNTED_BYTES = 12  # of a batch, by its length


class TailError(Exception):
    """The consumer could not read every record."""


class Tail:
    def __init__(self, topic: str, offsets: dict[int, int]) -> None:
        self.offsets = offsets  # the next one of each partition
        self.topic_head = struct.pack(">ih", 1, len(topic)) + topic.encode() + len(offsets).to_bytes(4)
        self.batch_bytes = 0
        self.ends: dict[int, int] | None = None  # another thread sets the offsets at which follow() returns

    def request(self) -> bytes:
        body = (struct.pack(">hhihiiiib", FETCH_KEY, FETCH_VERSION, 0, 0, -1, WAIT_MS, 1, RESPONSE_BYTES, 0) + self.topic_head
                + b"".join(struct.pack(">iqi", *each, min(PARTITION_BYTES, RESPONSE_BYTES // len(self.offsets)))
                           for each in self.offsets.items()))
        return len(body).to_bytes(4) + body

    def take(self, response: memoryview) -> None:
        """Moves past the whole batches of a response. Kafka may end a partition with a piece of a batch."""
        at = 8 + len(self.topic_head)
        while at < len(response):
            index, error, size = PARTITION_HEAD.unpack_from(response, at)
            if error:
                raise TailError(f"the consumer got error {error} at offset {self.offsets[index]} of partition {index}")
            at += PARTITION_HEAD.size
            end = at + max(0, size)
            while at + BATCH_HEAD.size <= end:
                base, length, delta = BATCH_HEAD.unpack_from(response, at)
                if (at := at + UNCOUNTED_BYTES + length) > end:
                    break
                if base != self.offsets[index]:
                    raise TailError(f"the consumer got offset {base} instead of {self.offsets[index]} of partition {index}")
                self.offsets[index] = base + delta + 1
                self.batch_bytes += UNCOUNTED_BYTES + length
            at = end

    def follow(self, port: int) -> None:
        buffer = memoryview(bytearray(RESPONSE_BYTES + PARTITION_BYTES))
        with socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as link, link.makefile("rb") as stream:
            deadline = time.monotonic() + PATIENCE_SECONDS
            while self.ends is None or any(offset < self.ends.get(index, 0) for index, offset in self.offsets.items()):
                begin = time.monotonic()
                if self.ends is None:
                    deadline = begin + PATIENCE_SECONDS
                elif begin > deadline:
                    raise TailError("the consumer did not reach the end offsets")
                link.sendall(self.request())
                size = int.from_bytes(stream.read(4))
                if not size or stream.readinto(buffer[:size]) != size:
                    raise TailError("the broker closed the consumer's connection")
                self.take(buffer[:size])
                time.sleep(max(0, begin + PERIOD_SECONDS - time.monotonic()))

"""The arithmetic of lasting loads: what a device did, whether its cap held, and which bytes count."""
import typing

from machine import SECTOR_BYTES

CAP_GRACE_SECONDS = 0.2  # the kernel grants a cap in slices of time, each in advance


class Traffic(typing.NamedTuple):
    """The counters of a block device. The kernel also counts a request for a cache flush among the writes."""
    writes: int
    flushes: int
    written_bytes: int

    @classmethod
    def parse(cls, stat: str) -> "Traffic":
        fields = list(map(int, stat.split()))
        return cls(fields[4], fields[15], fields[6] * SECTOR_BYTES)

    def since(self, before: "Traffic") -> "Traffic":
        return Traffic(*(now - then for now, then in zip(self, before, strict=True)))


class Cap(typing.NamedTuple):
    requests: int  # a second
    bandwidth: int  # bytes a second

    def share(self, traffic: Traffic, seconds: float) -> float:
        """Returns the used share of the scarcer of the two limits."""
        return max(traffic.writes / self.requests, traffic.written_bytes / self.bandwidth) / seconds

    def has_held(self, traffic: Traffic, seconds: float) -> bool:
        return self.share(traffic, seconds + CAP_GRACE_SECONDS) <= 1

    def rules(self, device: str, version: int) -> dict[str, str]:
        """Returns the text for each file of a control group of that version. The device is MAJOR:MINOR."""
        if version == 2:
            return {"io.max": f"{device} riops={self.requests} wiops={self.requests} rbps={self.bandwidth} wbps={self.bandwidth}"}
        return {f"blkio.throttle.{way}_{unit}_device": f"{device} {limit}"
                for way in ("read", "write") for unit, limit in (("iops", self.requests), ("bps", self.bandwidth))}


def durable_bytes(acknowledged: int, replicas: int, traffic: Traffic) -> float:
    """Leaves out the bytes that retention deleted before they reached the disk."""
    return min(acknowledged, traffic.written_bytes / replicas)

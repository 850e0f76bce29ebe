"""A client library reads compacted logs."""
from compacted_logs import BROKER_CONFIG, CompactedLog

from .base import CONFIG, DrivenScenario


class Compaction(DrivenScenario):
    config = CONFIG | BROKER_CONFIG

    def read_compacted(self, shape):
        log = CompactedLog(self.cluster, shape)
        values = log.make(shape)
        readers = [self.reader(shape, isolation_level=level) for level in ("read_committed", "read_uncommitted")]
        for reader in readers:
            reader.expect(*values)
        log.write("later")
        for reader in readers:
            reader.expect(log.newest["later"])
            reader.close()

    def plain(self):
        self.read_compacted("plain")

    def idempotent(self):
        self.read_compacted("idempotent")

    def several_producers(self):
        self.read_compacted("producers")

    def several_terms(self):
        self.read_compacted("terms")

    def interleaved(self):
        self.read_compacted("interleaved")

    def aborted(self):
        self.read_compacted("aborted")

"""Lasting loads count only bytes that reached the disk and the consumer, and notice a cap that did not hold."""
import pathlib
import struct
import tempfile
import unittest
import unittest.mock

import lead_in
import machine
import volume
from results import Results
from tail import Tail, TailError
from traffic import Cap, Traffic, durable_bytes

CAP = Cap(3000, 125_000_000)


class LeadInTest(unittest.TestCase):
    def test_the_load_repeats_while_the_wal_files_grow(self) -> None:
        for step_bytes, steps in (40, 4), (100, 2), (1, lead_in.STEPS_MAX):
            load = unittest.mock.Mock()
            lead_in.run(load, lambda load=load, step_bytes=step_bytes: min(100, load.call_count * step_bytes))
            self.assertEqual(load.call_count, steps)


class TrafficTest(unittest.TestCase):
    def test_counters_come_from_the_kernels_columns(self) -> None:
        self.assertEqual(Traffic.parse(" ".join(map(str, range(100, 117)))).since(Traffic(4, 5, 512)), (100, 110, 105 * 512))

    def test_each_limit_of_a_cap_is_checked(self) -> None:
        self.assertTrue(CAP.has_held(Traffic(180_300, 0, 7_510_000_000), 60))
        self.assertFalse(CAP.has_held(Traffic(182_000, 0, 0), 60))
        self.assertFalse(CAP.has_held(Traffic(1, 0, 7_600_000_000), 60))
        self.assertEqual(CAP.share(Traffic(3000, 0, 25_000_000), 2), 0.5)

    def test_rules_name_only_the_given_device(self) -> None:
        self.assertEqual(CAP.rules("7:3", 2), {"io.max": "7:3 riops=3000 wiops=3000 rbps=125000000 wbps=125000000"})
        self.assertEqual(CAP.rules("7:3", 1), {
            "blkio.throttle.read_iops_device": "7:3 3000", "blkio.throttle.read_bps_device": "7:3 125000000",
            "blkio.throttle.write_iops_device": "7:3 3000", "blkio.throttle.write_bps_device": "7:3 125000000"})

    def test_bytes_count_once_and_only_on_the_disk(self) -> None:
        self.assertEqual([durable_bytes(100, 3, Traffic(0, 0, written)) for written in (150, 300, 600)], [50, 100, 100])


def batch(base: int, count: int) -> bytes:
    return struct.pack(">qi11xi", base, 88, count - 1).ljust(100, b"x")


def tail_after(*records: bytes, error: int = 0) -> Tail:
    tail = Tail("t", dict.fromkeys(range(len(records)), 10))
    tail.take(memoryview(struct.pack(">iiih1si", 0, 0, 1, 1, b"t", len(records)) + b"".join(
        struct.pack(">ihqqii", index, error, 99, 99, -1, len(own)) + own for index, own in enumerate(records))))
    return tail


class TailTest(unittest.TestCase):
    def test_only_whole_batches_count(self) -> None:
        for cut in (0, 5, 99):
            tail = tail_after(batch(10, 5) + batch(15, 5)[:cut], b"", batch(10, 1) + batch(11, 2))
            self.assertEqual((tail.offsets, tail.batch_bytes), ({0: 15, 1: 10, 2: 13}, 300))

    def test_missed_records_fail(self) -> None:
        self.assertRaisesRegex(TailError, "error 1 at offset 10", tail_after, b"", error=1)
        self.assertRaisesRegex(TailError, "11 instead of 10", tail_after, batch(11, 1))


class RowTest(unittest.TestCase):
    def test_a_volume_needs_root(self) -> None:
        with unittest.mock.patch("os.geteuid", return_value=1000):
            self.assertEqual(volume.lack(is_capped=False), "root")

    def test_a_failed_row_leaves_no_figure(self) -> None:
        results = Results()
        for row in ("good", "bad"):
            results.row = row
            results.add(row, "MB/s", "Flotilla", 1)
        results.fail("no retention")
        self.assertEqual((list(results.figures), results.failures), ([("good", "MB/s")], ["The row bad failed: no retention"]))

    def test_rolling_writers_leave_no_file(self) -> None:
        with tempfile.TemporaryDirectory() as name:
            self.assertGreater(machine.rolling_writers_rate(pathlib.Path(name), 0.2, machine.Writers(2, 4096), 8192), 0)
            self.assertEqual(list(pathlib.Path(name).iterdir()), [])


if __name__ == "__main__":
    unittest.main()

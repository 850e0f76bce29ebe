"""A row names a limit only when a resource is nearly used up, and says when a JVM was still compiling."""
import os
import pathlib
import threading
import unittest

import machine
from usage import Usage, median_usage, spent_between, stage_means


class LimitTest(unittest.TestCase):
    def test_the_fullest_resource_is_the_limit(self) -> None:
        for usage, limit in (
                (Usage(processor=0.97, brokers=0.8, client=0.1, disk=0.91), "processor 97 % (brokers 80 %, client 10 %)"),
                (Usage(processor=1, brokers=0.7, stolen=0.3), "processor 100 % (brokers 70 %, client 0 %, stolen 30 %)"),
                (Usage(processor=0.91, disk=1.04, disk_busy=0.99), "disk 104 % (busy 99 %)"),
                (Usage(processor=0.6, client=0.5, client_thread=0.99, disk=0.1), "client: 99 % of one thread"),
                (Usage(processor=0.98, brokers=0.2, client=0.75, client_thread=0.8),
                 "client: processor 98 % (brokers 20 %, client 75 %)")):
            self.assertEqual(usage.verdict(), limit)

    def test_no_limit_is_invented(self) -> None:
        self.assertEqual(Usage(processor=0.89, brokers=0.2, client=0.6, client_thread=0.7, disk=0.3, disk_busy=1).verdict(),
                         "no single limit: processor 89 % (brokers 20 %, client 60 %), disk 30 % (busy 100 %)")
        self.assertEqual(Usage(processor=0.4, brokers=0.4).verdict(), "no single limit: processor 40 % (brokers 40 %, client 0 %)")

    def test_the_processor_is_as_busy_as_its_parts(self) -> None:
        self.assertEqual(Usage(processor=0.05, brokers=0.11, client=0.07).verdict(),
                         "no single limit: processor 18 % (brokers 11 %, client 7 %)")

    def test_plain_writers_take_the_shape_of_a_load(self) -> None:
        self.assertEqual(machine.writers_like(12, 3, 12 * 163_000), (36, 40 * 4096))
        self.assertEqual(machine.writers_like(1, 3, 100 << 20), machine.Writers())
        self.assertEqual(machine.writers_like(1000, 3, 1000 * 8192), (3, 1000 * 8192))

    def test_rounds_give_the_median_of_each_share(self) -> None:
        rounds = [Usage(processor=0.1, jit=0.3), Usage(processor=0.99, jit=0.2), Usage(processor=0.5)]
        self.assertEqual(median_usage(rounds), Usage(processor=0.5, jit=0.2))


class WarmthTest(unittest.TestCase):
    def test_only_the_compilers_time_during_the_load_counts(self) -> None:
        before = {(1, "data-plane-kafk"): 10.0, (2, "C2 CompilerThre"): 60.0, (3, "ended"): 5.0}
        after = {(1, "data-plane-kafk"): 14.0, (2, "C2 CompilerThre"): 61.0, (4, "new"): 2.0, (5, "C1 CompilerThre"): 1.0}
        self.assertEqual(spent_between(before, after), ([4, 2], 0.25))
        self.assertEqual(spent_between(before, before), ([0, 0], 0))

    def test_a_compiling_jvm_is_named(self) -> None:
        self.assertEqual([Usage(disk=1, jit=jit).verdict() for jit in (0.04, 0.06)],
                         ["disk 100 % (busy 0 %)", "disk 100 % (busy 0 %); not warm: JIT 6 %"])

    def test_a_threads_name_may_have_spaces_and_brackets(self) -> None:
        pathlib.Path("/proc/thread-self/comm").write_text("C2 (a) b")
        self.assertIn((threading.get_native_id(), "C2 (a) b"), machine.thread_seconds([os.getpid()]))


class StageTest(unittest.TestCase):
    def test_means_leave_out_earlier_loads(self) -> None:
        before = {("flush", "sum"): 100.0, ("flush", "count"): 10.0, ("queue", "sum"): 1.0, ("queue", "count"): 1.0}
        after = {**before, ("flush", "sum"): 102.0, ("flush", "count"): 14.0}
        self.assertEqual(stage_means(before, after), {"flush": 0.5, "queue": 0})


if __name__ == "__main__":
    unittest.main()

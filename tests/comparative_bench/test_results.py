"""The benchmark's table shows medians of the ratios within each round."""
import unittest

import headline
from results import Results, rounded
from usage import Usage


class TableTest(unittest.TestCase):
    def test_ratios_are_taken_round_by_round(self) -> None:
        results = Results()
        for ours, theirs in ((10, 1), (20, 40), (30, 10)):  # the ratio of the medians would be 2
            results.add("produce", "k/s", "Kafka", theirs)
            results.add("produce", "k/s", "Flotilla", ours)
        results.add("start", "s", "Flotilla", 0.5)
        self.assertEqual(results.table().splitlines()[2:], ["| produce | k/s | 20 (10–30) | 10 | 3 (0.5–10) |",
                                                            "| start | s | 0.5 |  |  |"])

    def test_a_missing_round_is_refused(self) -> None:
        results = Results()
        for system in ("Flotilla", "Kafka", "Flotilla"):
            results.add("produce", "k/s", system, 1)
        self.assertRaises(ValueError, results.table)

    def test_only_parts_with_all_their_rows_are_recorded(self) -> None:
        results = Results()
        for row in ("cold", "start"):
            results.row = row
            results.add(row, "s", "Flotilla", 1)
        page = "<!-- rows: cold idle -->\nold\n<!-- end -->\ntext\n<!-- rows: start -->\n{}\n<!-- end -->\n"
        self.assertEqual(results.record(page.format("old"), "Today.", {}),
                         page.format("Today.\n\n| work | unit | Flotilla |\n| --- | --- | --- |\n| start | s | 1 |\n"))

    def test_the_page_gets_no_ratios_limits_or_explaining_units(self) -> None:
        results = Results()
        results.row = "load"
        for unit in ("MB/s", "cache flushes/s", "p99 ms"):
            results.add("produce", unit, "Flotilla", 2, Usage(disk=0.95))
            results.add("produce", unit, "Kafka", 1, Usage(jit=0.2))
        page = results.record("<!-- rows: load -->\n<!-- end -->", "Today.", {})
        self.assertEqual(page.splitlines()[5:-2], ["| produce | MB/s | 2 | 1; not warm |", "|  | p99 ms | 2 | 1; not warm |"])

    def test_the_headline_takes_medians_without_spread_and_limit(self) -> None:
        results = Results()
        for ours in (1000, 2000, 4000):
            results.add("produce", "k/s", "Flotilla", ours, Usage(disk=0.95))
            results.add("produce", "k/s", "Kafka", 0.5, Usage())
        self.assertEqual(headline.medians(results.table()), {("produce", "k/s", "Flotilla"): 2000, ("produce", "k/s", "Kafka"): 0.5})

    def test_the_headline_refuses_a_kafka_that_was_not_warm(self) -> None:
        for work in (headline.PART_LOAD, "capped, 100 partitions, 16 KB batches"):
            results = Results()
            results.add(work, "MB/s", "Kafka", 60, Usage(jit=0.2))
            with self.assertRaisesRegex(SystemExit, work):
                headline.renewed(headline.PAGE.read_text(), headline.medians(f"{results.table()}\n{headline.ALL_RESULTS.read_text()}"))

    def test_the_headline_has_the_recorded_figures(self) -> None:
        page = headline.PAGE.read_text()
        self.assertEqual(headline.renewed(page, headline.medians(headline.ALL_RESULTS.read_text())), page)

    def test_a_group_stands_for_all_its_rows(self) -> None:
        results = Results()
        page, groups = "<!-- rows: both -->\n<!-- end -->", {"both": ["cold", "start"]}
        for row, lines in (("cold", 0), ("start", 2)):
            results.row = row
            results.add(row, "s", "Flotilla", 1)
            self.assertEqual(results.record(page, "Today.", groups).count("| s | 1 |"), lines)

    def test_figures_of_a_memory_disk_stay_in_their_own_part(self) -> None:
        results = Results()
        results.row = "start"
        results.add("start", "s", "Flotilla", 1)
        for mark, is_in_memory in (("rows", False), ("rows on a memory disk", True)):
            page = f"<!-- {mark}: start -->\n<!-- end -->"
            self.assertIn("| start | s | 1 |", results.record(page, "Today.", {}, is_in_memory))
            self.assertEqual(results.record(page, "Today.", {}, not is_in_memory), page)

    def test_each_system_has_its_limit_and_warmth(self) -> None:
        results = Results()
        results.add("produce", "k/s", "Flotilla", 6, Usage(disk=0.95))
        results.add("produce", "k/s", "Kafka", 2, Usage(client_thread=0.99, jit=0.2))
        results.add("queue", "ms", "Flotilla", 1)
        results.add("queue", "ms", "Kafka", 0)
        results.add("flush", "ms", "Kafka", 1)
        self.assertEqual(results.table().splitlines(), [
            "| work | unit | Flotilla | its limit | Kafka | Flotilla / Kafka |", "| --- | --- | --- | --- | --- | --- |",
            "| produce | k/s | 6 | disk 95 % (busy 0 %) | 2; client: 99 % of one thread; not warm: JIT 20 % | 3 |",
            "| queue | ms | 1 |  | 0 |  |", "| flush | ms |  |  | 1 |  |"])

    def test_numbers_have_no_exponent(self) -> None:
        self.assertEqual([rounded(value) for value in (1234567, 999.9, 99.99, 1.234, 0.01234)],
                         ["1,230,000", "1,000", "100", "1.23", "0.012"])


if __name__ == "__main__":
    unittest.main()

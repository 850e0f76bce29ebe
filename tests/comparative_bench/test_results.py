"""The benchmark's table shows medians of the ratios within each round."""
import unittest

from results import Results, rounded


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
        self.assertEqual(results.record(page.format("old"), "Today."),
                         page.format("Today.\n\n| work | unit | Flotilla |\n| --- | --- | --- |\n| start | s | 1 |\n"))

    def test_a_part_of_chosen_rows_keeps_its_choice(self) -> None:
        results = Results()
        results.row = "start"
        for unit in ("s", "MB"):
            results.add("start", unit, "Flotilla", 1)
        page = "<!-- chosen rows: start -->\nToday.\n\n| work | unit | Flotilla |\n| --- | --- | --- |\n{}\n\n<!-- end -->"
        self.assertEqual(results.record(page.format("| start | MB | 7 |"), "Today."), page.format("| start | MB | 1 |"))

    def test_numbers_have_no_exponent(self) -> None:
        self.assertEqual([rounded(value) for value in (1234567, 999.9, 99.99, 1.234, 0.01234)],
                         ["1,230,000", "1,000", "100", "1.23", "0.012"])


if __name__ == "__main__":
    unittest.main()

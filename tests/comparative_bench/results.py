"""The figures of a benchmark, round by round, and their table."""
import dataclasses
import itertools
import json
import pathlib
import re
import statistics
from collections.abc import Iterable, Mapping

from usage import Usage, median_usage

OURS = "Flotilla"
PART = re.compile(r"(?P<mark><!-- rows(?P<memory> on a memory disk)?: (?P<rows>[\w ]+) -->\n)"
                  r"(?P<table>.*?)(?P<end><!-- end -->)", re.DOTALL)
# The page has the figures by which a reader would choose a system. These units only explain them, and stay in the printed table.
EXPLAINING_UNIT = re.compile(r"cache flushes|plain writer|mock broker|% of the bandwidth")


@dataclasses.dataclass
class Figure:
    work: str
    unit: str
    values: dict[str, list[float]]  # for each system, one value a round
    row: str  # the row of the benchmark that has measured it
    usages: dict[str, list[Usage]] = dataclasses.field(default_factory=dict)  # likewise, if a load gave the values

    def ratios(self, system: str) -> list[float]:
        """Divides Flotilla's value by the system's within each round, so that a drift of the machine meets both."""
        return [ours / theirs for ours, theirs in zip(self.values[OURS], self.values[system], strict=True)]

    def verdict(self, system: str) -> str:
        return median_usage(self.usages[system]).verdict() if system in self.usages else ""

    def short_cell(self, system: str) -> str:
        if not (values := self.values.get(system)):
            return ""
        return rounded(statistics.median(values)) + "; not warm" * ("not warm" in self.verdict(system))

    def cells(self, system: str) -> list[str]:
        """Returns another system's median with its limit, and Flotilla's ratio to it."""
        if not (values := self.values.get(system)):
            return ["", ""]
        verdict = self.verdict(system)
        return [rounded(statistics.median(values)) + (f"; {verdict}" if verdict else ""),
                with_spread(self.ratios(system)) if OURS in self.values and all(values) else ""]


def rounded(value: float) -> str:
    """Keeps three digits, and two below 1."""
    if value >= 100:
        return f"{float(f'{value:.3g}'):,.0f}"
    return f"{value:.3g}" if value >= 1 else f"{value:.2g}"


def with_spread(values: list[float]) -> str:
    median = rounded(statistics.median(values))
    return f"{median} ({rounded(min(values))}–{rounded(max(values))})" if len(values) > 1 else median


def expanded(names: Iterable[str], groups: Mapping[str, list[str]]) -> set[str]:
    return {row for name in names for row in groups.get(name, [name])}


def short_table_of(figures: list[Figure]) -> str:
    """Returns the table without ratios, limits and explaining units. It names each load once, and marks a JVM that was not warm."""
    figures = [figure for figure in figures if not EXPLAINING_UNIT.search(figure.unit)]
    others = list(dict.fromkeys(name for figure in figures for name in figure.values if name != OURS))
    lines = [["work", "unit", OURS, *others], ["---"] * (3 + len(others))]
    for previous, figure in itertools.pairwise([None, *figures]):
        lines.append(["" if previous and previous.work == figure.work else figure.work, figure.unit,
                      with_spread(figure.values[OURS]) if OURS in figure.values else "",
                      *(figure.short_cell(name) for name in others)])
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def table_of(figures: list[Figure]) -> str:
    others = list(dict.fromkeys(name for figure in figures for name in figure.values if name != OURS))
    has_limits = any(figure.usages for figure in figures)
    lines = [["work", "unit", OURS, *["its limit"] * has_limits,
              *(title for name in others for title in (name, f"{OURS} / {name}"))]]
    lines.append(["---"] * len(lines[0]))
    for figure in figures:
        lines.append([figure.work, figure.unit, with_spread(figure.values[OURS]) if OURS in figure.values else "",
                      *[figure.verdict(OURS)] * has_limits, *(cell for name in others for cell in figure.cells(name))])
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


class Results:
    def __init__(self) -> None:
        self.figures: dict[tuple[str, str], Figure] = {}
        self.row = ""  # the row that runs
        self.failures: list[str] = []

    def fail(self, reason: str) -> None:
        """Drops the figures of the row that runs."""
        self.figures = {key: figure for key, figure in self.figures.items() if figure.row != self.row}
        self.failures.append(f"The row {self.row} failed: {reason}")

    def add(self, work: str, unit: str, system: str, value: float, usage: Usage | None = None) -> None:
        figure = self.figures.setdefault((work, unit), Figure(work, unit, {}, self.row))
        figure.values.setdefault(system, []).append(value)
        if usage:
            figure.usages.setdefault(system, []).append(usage)

    def save(self, path: pathlib.Path) -> None:
        path.write_text("".join(json.dumps(dataclasses.asdict(figure)) + "\n" for figure in self.figures.values()))

    def record(self, page: str, heading: str, groups: Mapping[str, list[str]], is_in_memory: bool = False) -> str:
        """Returns the page with a new table in each part whose rows have all run on its kind of disk."""
        def renewed(part: re.Match[str]) -> str:
            rows = expanded(part["rows"].split(), groups)
            own = [figure for figure in self.figures.values() if figure.row in rows]
            if {figure.row for figure in own} != rows or bool(part["memory"]) != is_in_memory:
                return part[0]
            return f"{part['mark']}{heading}\n\n{short_table_of(own)}\n{part['end']}"

        return PART.sub(renewed, page)

    def table(self) -> str:
        return table_of(list(self.figures.values()))

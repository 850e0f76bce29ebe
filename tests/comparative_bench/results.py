"""The figures of a benchmark, round by round, and their table."""
import dataclasses
import json
import pathlib
import re
import statistics

OURS = "Flotilla"
PART = re.compile(r"(<!-- (chosen )?rows: ([\w ]+) -->\n)(.*?)(<!-- end -->)", re.DOTALL)


@dataclasses.dataclass
class Figure:
    work: str
    unit: str
    values: dict[str, list[float]]  # for each system, one value a round
    row: str  # the row of the benchmark that has measured it

    def ratios(self, system: str) -> list[float]:
        """Divides Flotilla's value by the system's within each round, so that a drift of the machine meets both."""
        return [ours / theirs for ours, theirs in zip(self.values[OURS], self.values[system], strict=True)]


def rounded(value: float) -> str:
    """Keeps three digits, and two below 1."""
    if value >= 100:
        return f"{float(f'{value:.3g}'):,.0f}"
    return f"{value:.3g}" if value >= 1 else f"{value:.2g}"


def with_spread(values: list[float]) -> str:
    median = rounded(statistics.median(values))
    return f"{median} ({rounded(min(values))}–{rounded(max(values))})" if len(values) > 1 else median


class Results:
    def __init__(self) -> None:
        self.figures: dict[tuple[str, str], Figure] = {}
        self.row = ""  # the row that runs

    def add(self, work: str, unit: str, system: str, value: float) -> None:
        figure = self.figures.setdefault((work, unit), Figure(work, unit, {}, self.row))
        figure.values.setdefault(system, []).append(value)

    def save(self, path: pathlib.Path) -> None:
        path.write_text("".join(json.dumps(dataclasses.asdict(figure)) + "\n" for figure in self.figures.values()))

    def record(self, page: str, heading: str) -> str:
        """Returns the page with a new table in each part whose rows have all run.  A part of "chosen rows" gets
        only the figures that its table already has."""
        def renewed(part: re.Match[str]) -> str:
            rows, own = set(part[3].split()), Results()
            own.figures = {key: figure for key, figure in self.figures.items() if figure.row in rows}
            is_whole = {figure.row for figure in own.figures.values()} == rows
            if part[2]:
                own.figures = {(work, unit): figure for (work, unit), figure in own.figures.items()
                               if f"\n| {work} | {unit} |" in part[4]}
            return f"{part[1]}{heading}\n\n{own.table()}\n{part[5]}" if is_whole else part[0]

        return PART.sub(renewed, page)

    def table(self) -> str:
        others = list(dict.fromkeys(name for figure in self.figures.values() for name in figure.values if name != OURS))
        lines = [["work", "unit", OURS, *(title for name in others for title in (name, f"{OURS} / {name}"))]]
        lines.append(["---"] * len(lines[0]))
        for figure in self.figures.values():
            line = [figure.work, figure.unit, with_spread(figure.values[OURS])]
            for name in others:
                values = figure.values.get(name)
                line += [rounded(statistics.median(values)), with_spread(figure.ratios(name))] if values else ["", ""]
            lines.append(line)
        return "".join(f"| {' | '.join(line)} |\n" for line in lines)

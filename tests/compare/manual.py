"""Holds the tables of APIs in docs/guides/COMPATIBILITY.md against what Flotilla and Apache Kafka advertise."""
import pathlib
import re
from collections.abc import Iterator

from messages import schema

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/guides/COMPATIBILITY.md"
PRODUCE = 0  # advertises more versions than it serves
Versions = dict[int, tuple[int, int]]  # the lowest and the highest, by API key


def rows_under(heading: str) -> list[list[str]]:
    section = PAGE.read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return [[cell.strip() for cell in line.split("|")[1:]] for line in section.splitlines() if line.startswith("|")][2:]


def spans(cell: str) -> list[tuple[int, int]]:
    return [(int(low), int(high or low)) for low, high in re.findall(r"(\d+)(?:\N{EN DASH}(\d+))?", cell)]


def served() -> Versions:
    found = {}
    for apis, versions, *_ in rows_under("APIs"):
        names, each = apis.split(", "), spans(versions)
        for name, (low, high) in zip(names, each * len(names) if len(each) == 1 else each, strict=True):
            key = schema(re.sub(r"\B([A-Z])", r"_\1", name).lower()).type
            found[key] = (0 if key == PRODUCE else low, high)
    return found


def not_served() -> set[int]:
    return {key for _, keys, reason, *_ in rows_under("Not served") if reason
            for low, high in spans(keys) for key in range(low, high + 1)}


def untrue_keys(kafka: Versions, flotilla: Versions) -> Iterator[int]:
    """Yields the APIs about which the page is wrong or silent."""
    listed, excused = served(), not_served()
    for key in sorted({*kafka, *flotilla, *listed, *excused}):
        lacks = key in kafka and (key not in flotilla or kafka[key][0] < flotilla[key][0] or kafka[key][1] > flotilla[key][1])
        if listed.get(key) != flotilla.get(key) or lacks != (key in excused):
            yield key

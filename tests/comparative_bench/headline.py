"""Copies the main figures from the recorded results to PERFORMANCE.md, so that the two pages cannot disagree."""
import pathlib
import re

from results import OURS, rounded

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
PAGE, ALL_RESULTS, PLOT = DOCS / "PERFORMANCE.md", DOCS / "reference/BENCHMARKS.md", DOCS / "pictures/benchmark.svg"
SYSTEMS = (OURS, "Kafka")
CEILING, PART_LOAD = "lasting ceiling, 100 B in 16 KB batches", "lasting, 12 partitions, 60 MB/s of 1 KiB, linger 5 ms"
PLOTTED = {"three brokers: MB/s": (CEILING, "MB/s"),
           "three brokers: processor seconds per GB": (CEILING, "CPU s a GB"),
           "one broker: MB/s": ("lasting, one broker, 1 KiB", "MB/s"),
           "at 60 MB/s: bytes to disk per byte": (PART_LOAD, "bytes to disk for a byte of a replica")}
FIGURES = PLOTTED | {
    "at 60 MB/s: disk writes per second": (PART_LOAD, "write requests/s"),
    "at 60 MB/s: p99 latency, ms": (PART_LOAD, "p99 ms"),
    "at 1,000 messages/s: median latency, ms": ("lasting, one broker, 1,000 messages/s", "p50 ms"),
    "at 1,000 messages/s: p99 latency, ms": ("lasting, one broker, 1,000 messages/s", "p99 ms"),
    "pause after `kill -9` of a leader, s": ("kill -9 of the leader", "s until the next acknowledgement"),
    "from the start to the first acknowledgement, s": ("a new broker", "s until the first acknowledgement"),
    "memory of an idle broker, MB": ("an idle broker after load", "MB")}

Medians = dict[tuple[str, str, str], float]  # by work, unit and system


def medians(page: str) -> Medians:
    """Reads the tables of results.py. The first table that has a figure counts."""
    found: Medians = {}
    for table in re.findall(r"^\| work \| unit (?:\|.*\n)+", page, re.MULTILINE):
        titles, _, *lines = ([cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines())
        for line in lines:
            for system, cell in zip(titles, line, strict=True):
                if system in SYSTEMS and cell:
                    found.setdefault((line[0], line[1], system), float(re.split("[ ;]", cell)[0].replace(",", "")))
    return found


def panels(values: Medians) -> dict[str, dict[str, float]]:
    return {title: {system: values[work, unit, system] for system in SYSTEMS} for title, (work, unit) in PLOTTED.items()}


def renewed(page: str, values: Medians) -> str:
    tables = {
        "beside Kafka": [["", *SYSTEMS], *([title, *(rounded(values[work, unit, system]) for system in SYSTEMS)]
                                           for title, (work, unit) in FIGURES.items())],
        "capped": [["acknowledged MB/s", "12 partitions", "100 partitions"], *(
            [batches, *(rounded(values[f"capped, {count} partitions, {batches}", "MB/s", OURS]) for count in (12, 100))]
            for batches in ("64 KB batches", "16 KB batches"))]}
    for name, (titles, *lines) in tables.items():
        before, mark, rest = page.partition(f"<!-- headline: {name} -->\n")
        table = "".join(f"| {' | '.join(line)} |\n" for line in (titles, ["---", "---:", "---:"], *lines))
        page = f"{before}{mark}{table}\n{rest[rest.index('<!-- end -->'):]}"
    return page

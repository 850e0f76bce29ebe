"""Copies the main figures from the recorded results to PERFORMANCE.md, so that the two pages cannot disagree."""
import pathlib
import re

from results import OURS, rounded

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
PAGE, ALL_RESULTS, PLOT = DOCS / "PERFORMANCE.md", DOCS / "reference/BENCHMARKS.md", DOCS / "pictures/benchmark.svg"
SYSTEMS = (OURS, "Kafka")
CEILING, PART_LOAD = "lasting ceiling, 100 B in 16 KB batches", "lasting, 12 partitions, 60 MB/s of 1 KiB, linger 5 ms"
SINGLE_MESSAGES = "lasting, one broker, 1,000 messages/s"
DISK_BYTES = "bytes to disk for a byte of a replica"
PLOTTED = {"three brokers: MB/s": (CEILING, "MB/s"),
           "three brokers: processor seconds per GB": (CEILING, "CPU s a GB"),
           "one broker: MB/s": ("lasting, one broker, 1 KiB", "MB/s"),
           "at 60 MB/s: bytes to disk per byte": (PART_LOAD, DISK_BYTES)}
FIGURES = PLOTTED | {
    "at 20 MB/s over 100 partitions: bytes to disk per byte": ("lasting, 100 partitions, 20 MB/s of 1 KiB, linger 5 ms", DISK_BYTES),
    "at 1,000 messages/s: bytes to disk per byte": (SINGLE_MESSAGES, DISK_BYTES),
    "at 60 MB/s: disk writes per second": (PART_LOAD, "write requests/s"),
    "at 60 MB/s: p99 latency, ms": (PART_LOAD, "p99 ms"),
    "at 1,000 messages/s: median latency, ms": (SINGLE_MESSAGES, "p50 ms"),
    "at 1,000 messages/s: p99 latency, ms": (SINGLE_MESSAGES, "p99 ms"),
    "pause after `kill -9` of a leader, s": ("kill -9 of the leader", "s until the next acknowledgement"),
    "from the start to the first acknowledgement, s": ("a new broker", "s until the first acknowledgement"),
    "memory of a new broker, MB": ("a new broker", "MB")}
KEYED_60 = "60 MB/s of 1 KiB, linger 5 ms"
CAPPED = {"16 KB batches: MB/s": ("16 KB batches", "MB/s", OURS),
          "16 KB batches, Kafka: MB/s": ("16 KB batches", "MB/s", "Kafka"),
          "keyed records at 60 MB/s: p99 latency, ms": (KEYED_60, "p99 ms", OURS),
          "keyed records at 60 MB/s, Kafka: p99 latency, ms": (KEYED_60, "p99 ms", "Kafka"),
          "keyed records at 60 MB/s: disk writes per second": (KEYED_60, "write requests/s", OURS),
          "keyed records at 60 MB/s, Kafka: disk writes per second": (KEYED_60, "write requests/s", "Kafka")}

Medians = dict[tuple[str, str, str], float]  # by work, unit and system


def medians(page: str) -> Medians:
    """Reads the tables of results.py. The first table that has a figure counts. Loads of a JVM that was not warm are left out."""
    found: Medians = {}
    cold: set[tuple[str, str]] = set()
    for table in re.findall(r"^\| work \| unit (?:\|.*\n)+", page, re.MULTILINE):
        titles, _, *lines = ([cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines())
        work = ""
        for line in lines:
            work = line[0] or work
            for system, cell in zip(titles, line, strict=True):
                if "not warm" in cell:
                    cold.add((work, system))
                if system in SYSTEMS and cell and (work, system) not in cold:
                    found.setdefault((work, line[1], system), float(re.split("[ ;]", cell)[0].replace(",", "")))
    return found


def panels(values: Medians) -> dict[str, dict[str, float]]:
    return {title: {system: values[work, unit, system] for system in SYSTEMS} for title, (work, unit) in PLOTTED.items()}


def renewed(page: str, values: Medians) -> str:
    uncapped = {title: [(work, unit, system) for system in SYSTEMS] for title, (work, unit) in FIGURES.items()}
    capped = {title: [(f"capped, {count} partitions, {load}", unit, system) for count in (12, 100)]
              for title, (load, unit, system) in CAPPED.items()}
    needed = {key for keys in (*uncapped.values(), *capped.values()) for key in keys}
    if lacking := {work for work, _, system in needed - values.keys() if system == "Kafka"}:
        raise SystemExit(f"The summary needs a warm Kafka in {sorted(lacking)}. Measure these again, with more --warm-seconds.")
    for name, columns, rows in (("beside Kafka", SYSTEMS, uncapped), ("capped", ("12 partitions", "100 partitions"), capped)):
        lines = [[title, *(rounded(values[key]) for key in keys)] for title, keys in rows.items()]
        before, mark, rest = page.partition(f"<!-- headline: {name} -->\n")
        table = "".join(f"| {' | '.join(line)} |\n" for line in (["", *columns], ["---", "---:", "---:"], *lines))
        page = f"{before}{mark}{table}\n{rest[rest.index('<!-- end -->'):]}"
    return page

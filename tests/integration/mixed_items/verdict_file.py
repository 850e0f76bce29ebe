"""Reads and writes files of verdicts. A line is "API LIST FIRST-LAST: SORT = VERDICT; ...", with a range of versions."""
import collections
import itertools
import pathlib

from .cases import Case

KAFKA = pathlib.Path(__file__).with_name("kafka_verdicts.txt")
OWN = pathlib.Path(__file__).with_name("own_verdicts.txt")


def read(path):
    verdicts = {}
    for line in path.read_text().splitlines():
        if line and not line.startswith("#"):
            head, cells = line.split(": ")
            api, list_path, versions = head.split()
            first, last = map(int, versions.split("-"))
            for sort, verdict in (cell.split(" = ") for cell in cells.split("; ")):
                verdicts |= {Case(api, list_path, sort, version): verdict for version in range(first, last + 1)}
    return verdicts


def text_of(verdicts):
    lists = collections.defaultdict(lambda: collections.defaultdict(list))
    for case, verdict in verdicts.items():
        lists[case.api, case.path][case.version].append(f"{case.sort} = {verdict}")
    lines = []
    for (api, list_path), by_version in sorted(lists.items()):
        for cells, versions in itertools.groupby(sorted(by_version), by_version.get):
            alike = list(versions)
            lines.append(f"{api} {list_path} {alike[0]}-{alike[-1]}: {'; '.join(cells)}\n")
    return "".join(lines)

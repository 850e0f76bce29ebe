"""Writes docs/reference/compatibility-matrix.md from the results of the clients' runs."""
import re

import checks

HEAD = """# Which clients work

This page shows which features work with which Kafka clients, against a cluster of three brokers. Each section lists the checks
that all its clients pass. A table follows where the clients differ:

| cell | meaning |
|---|---|
| yes | The check passed. |
| **no** | The check failed. The reason stands below the table. |
| – | The client has no such call, or the check cannot be made with it. |

A client without transactions, or without the consumer protocol, is absent from that section. `make interop` runs the
checks (`tests/interop`) and writes this page.

"""


def verdict_lines(clients, rows):
    """rows: the meaning of a check -> its cell for each client."""
    mixed = {meaning: cells for meaning, cells in rows.items() if set(cells) != {"yes"}}
    lines = []
    if len(mixed) < len(rows):
        lines += [f"Passed by {', '.join(clients)}:", "", *(f"- {meaning}" for meaning in rows if meaning not in mixed), ""]
    if mixed:
        lines += [f"| check | {' | '.join(clients)} |", "|---|" + "---|" * len(clients),
                  *(f"| {meaning} | {' | '.join(cells)} |" for meaning, cells in mixed.items()), ""]
    return lines[:-1]


def table(results, wanted):
    """results: client key -> its result; wanted: check name -> what it means."""
    keys = list(results)
    words = {"ok": "yes", "not ok": "**no**", "skip": "–"}
    lines = verdict_lines([f"{results[key]['title']} {results[key]['version']}".strip() for key in keys],
                          {meaning: [words[results[key]["checks"][name]["verdict"]] for key in keys]
                           for name, meaning in wanted.items()})
    notes = []
    for key in keys:
        for name in wanted:
            row = results[key]["checks"][name]
            if row["verdict"] != "ok" or row["why"]:
                notes.append(f"- {results[key]['title']}, `{name}`: {row['why']}")
    return lines + (["", "Notes:", "", *notes] if notes else [])


def section(heading, wanted, results):
    ran = {key: result for key, result in results.items() if not result["skipped"]}
    lines = [f"## {heading}", "", *([*table(ran, wanted), ""] if ran else [])]
    lines += [f"- {result['title']} was not tried: {result['skipped']}" for result in results.values()
              if result["skipped"]]
    return "\n".join(lines)


def text_of(results, former):
    """results: kind -> client key -> result. A kind without results keeps its section of the former text."""
    sections = {found[1]: found[0] for found in re.finditer(r"^## (.*)\n(?:(?!## ).*\n)*", former, re.M)}
    for kind, of_kind in results.items():
        heading, wanted = checks.ALL_KINDS[kind]
        sections[heading] = section(heading, wanted, of_kind)
    return HEAD + "\n".join(sections[heading].rstrip() + "\n" for heading, _ in checks.ALL_KINDS.values()
                            if heading in sections)

"""Runs lines of scripts, and gives their exit statuses and the shapes of their output.

As a program, it records released/command-lines.txt with the programs of a release:

    FLOTILLA_BUILD=build /usr/bin/python3 tests/integration/released_scripts.py NAME
"""
import contextlib
import json
import pathlib
import re
import sys
import tempfile

from cluster import Cluster, wait_for
from confluent_kafka import Consumer, TopicPartition
from shell import Shell

RELEASED = pathlib.Path(__file__).parent / "released"
WRONG_COMMAND_LINE = 2
MASKS = [(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UUID"), (r"(?<=flotilla )\d+\.\d+\.\d+\S*", "VERSION"),
         (r"\d+(\.\d+)? ?(B|KiB|MiB)\b", "SIZE"), (r"\d+", "N"), (r"(?<=\S) +", " ")]


def shape_of_json(value):
    """Keeps the names of members and the types of values. An array keeps each shape of its items once."""
    if isinstance(value, dict):
        return {name: shape_of_json(member) for name, member in value.items()}
    if isinstance(value, list):
        shapes = [shape_of_json(item) for item in value]
        return [shape for place, shape in enumerate(shapes) if shape not in shapes[:place]]
    return {str: "string", bool: "boolean", int: "number", float: "number"}.get(type(value))


def shape_of_text(text):
    """Keeps the words of the lines, but no numbers and no widths of columns. Equal lines in a row count once."""
    for pattern, mask in MASKS:
        text = re.sub(pattern, mask, text)
    lines = text.splitlines()
    return [line for place, line in enumerate(lines) if place == 0 or line != lines[place - 1]]


def documents_in(text):
    while text := text.lstrip():
        document, end = json.JSONDecoder().raw_decode(text)
        yield document
        text = text[end:]


def shape_of(line, text):
    with contextlib.suppress(json.JSONDecodeError):
        if re.search(r"-o ?json[^|]*$", line):
            return {"json": shape_of_json(list(documents_in(text)))}
    return {"text": shape_of_text(text)}


def fits(now, then):
    """Returns whether a script that was written for the shape then can read the shape now. An object may gain
    members, a null may become known, and an empty array says nothing about items."""
    if isinstance(then, dict):
        return isinstance(now, dict) and all(name in now and fits(now[name], then[name]) for name in then)
    if isinstance(then, list):
        return (isinstance(now, list) and all(any(fits(item, old) for item in now) for old in then)
                and (not then or all(any(fits(item, old) for old in then) for item in now)))
    return then is None or now == then


def is_kept(now, then):
    return now["status"] == then["status"] and (
        now.get("text") == then["text"] if "text" in then else fits(now.get("json"), then["json"]))


@contextlib.contextmanager
def scene(directory):
    """Gives a function that runs a line against a new broker, and returns its outcome."""
    def run(line):
        result = shell.run(line)
        return {"line": line, "status": result.returncode, **shape_of(line, result.stdout.replace(cluster_id, "ID"))}

    cluster = Cluster(directory, size=1, tls=False, shards=1, offsets_topic_partitions=1,
                      group_initial_rebalance_delay_ms=0, registry=True, share_topic_partitions=1,
                      fault_injection="true", archive_url=f"file://{directory}/archive")
    try:
        shell = Shell(cluster.start())
        shell.place["env"]["FLOTILLA_ADMIN"] = cluster.brokers[1].admin
        shell.place["env"]["ARCHIVE"] = cluster.extra["archive_url"]
        cluster_id = cluster.brokers[1].status("/v1/cluster")["cluster_id"]
        shell("flotilla topic create held --partitions 2")
        shell("for p in 0 1; do seq 3 | flotilla produce held --partition $p --acks 1; done")
        with contextlib.closing(Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "held",
                                          "enable.auto.commit": False})) as member:
            member.subscribe(["held"])
            wait_for(lambda: member.poll(0.1) or member.assignment(), "an assignment")
            member.commit(offsets=[TopicPartition("held", 0, 1)], asynchronous=False)
            yield run
    finally:
        cluster.end()


def record(name):
    lines = [line for line in (RELEASED / "command-lines.txt").read_text().splitlines() if not line.startswith("#")]
    with tempfile.TemporaryDirectory() as directory, scene(directory) as run:
        outcomes = [run(line) for line in lines]
    kept = [each for each in outcomes if each["status"] != WRONG_COMMAND_LINE or each["line"].endswith("# wrong")]
    (RELEASED / f"scripts-{name}.jsonl").write_text("".join(json.dumps(each) + "\n" for each in kept))
    print(f"recorded {len(kept)} of {len(lines)} lines")


if __name__ == "__main__":
    record(*sys.argv[1:])

"""Checks that are written once, here, and steer a client from outside. They may kill the client and the brokers."""
import traceback

import checks
import clients
from cluster import Cluster

from .applications import Connect, Flink, Mirror, Streams
from .compaction import Compaction
from .consumer_protocol import ConsumerProtocol
from .share import Share, ShareTools
from .streams_groups import StreamsGroups
from .tools import Tools
from .transactions import Transactions

CLASSES = {"transactions": Transactions, "compaction": Compaction, "consumer_protocol": ConsumerProtocol,
           "live_tool": Tools, "streams_once": Streams, "connect": Connect, "mirror": Mirror, "flink": Flink,
           "streams_groups": StreamsGroups, "share": Share, "share_tool": ShareTools}


def run_check(scenario, name):
    if name in scenario.client.cannot:
        return f"skip {name}: {scenario.client.cannot[name]}"
    print("----", name, file=scenario.log, flush=True)
    try:
        scenario.check(name)
    except Exception as error:  # an exception of any kind is a finding
        traceback.print_exc(file=scenario.log)
        return f"not ok {name}: {' '.join(repr(error).split())[:300]}"
    return f"ok {name}"


def run(directory, key: str, client: clients.Client, kind: str) -> tuple[str, str]:
    """Makes a kind's checks in a new cluster. Returns their lines, as a conformance program prints them, and a log."""
    directory = directory / f"{key}.{kind}"
    directory.mkdir()
    cluster = Cluster(directory, **CLASSES[kind].config)
    with open(directory / "client.log", "a") as log, CLASSES[kind](cluster, client, log) as scenario:
        scenario.callback(cluster.end)
        cluster.start()
        lines = [run_check(scenario, name) + "\n" for name in checks.SCENARIO_KINDS[kind][1]]
    return "".join(lines), (directory / "client.log").read_text(errors="replace")
